#!/usr/bin/env bash
# generate.sh PROGRAM VERSION MAN_DIRECTORY COMPLETION_DIRECTORY
# Writes a man page for each command of PROGRAM, and its completion for bash. Both are made from the output of --help.
set -euo pipefail
shopt -s inherit_errexit
umask 022
program=$1 version=$2 pages=$3 completions=$4
name=$(basename "$program")
here=$(dirname "$(readlink -f "$0")")

# render FORM COMMAND...: converts the help of one command. help.awk lists the forms.
render() {
    "$program" "${@:2}" --help | awk -v form="$1" -v command="$(echo "$name" "${@:2}")" -v version="$version" -f "$here/help.awk"
}

# visit COMMAND...: writes the pages of a command and of those below it, and prints their cases of the completion.
visit() {
    local below next
    render man "$@" | gzip -9n >"$pages/$(echo "$name" "$@" | tr ' ' -).1.gz"
    render completion "$@"
    below=$(render commands "$@")
    for next in $below; do visit "$@" "$next"; done
}

mkdir -p "$pages" "$completions"
cases=$(visit)
template=$(<"$here/completion.bash.in")
template=${template//@name@/$name}
template=${template//@function@/_${name//-/_}}
printf '%s\n' "${template%%@cases@*}$cases${template#*@cases@}" >"$completions/$name"
