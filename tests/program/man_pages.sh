#!/usr/bin/env bash
# man_pages.sh LOCKSTEP LOCKSTEP_SIM: generates the man pages and completions of both programs, and checks their content.
# They are made from --help, whose layout depends on the version of CLI11.
set -euo pipefail
export LC_ALL=C
here=$(dirname "$(readlink -f "$0")")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
declare -A programs=([lockstep]=$1 [lockstep-sim]=$2)
status=0

fail() { echo "failed: $*"; status=1; }

# page NAME: prints a page without the escapes of roff.
page() { gzip -dc "$work/$1.1.gz" | sed 's/\\&//g; s/\\f[BR]//g; s/\\-/-/g; s/\\e/\\/g'; }

# has NAME LINE...: the page has these lines in a row. Each is a pattern.
has() {
    local IFS=$'\n'
    [[ $IFS$(page "$1")$IFS == *$IFS${*:2}$IFS* ]] || fail "$1 lacks:$IFS${*:2}"
}

# completed PROGRAM WORD...: prints the completions of the last word.
completed() { COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) && "_${1//-/_}" && echo "${COMPREPLY[*]}"; }

# completes EXPECTED PROGRAM WORD...
completes() { [ "$(completed "${@:2}")" = "$1" ] || fail "'${*:2}' does not complete to '$1'"; }

words() { tr -s ', ' '\n' | sed '/^$/d'; }

# check_command PROGRAM COMMAND...: checks a command and those below it.
check_command() {
    local name="$*" help text below
    name=${name// /-}
    help=$("${programs[$1]}" "${@:2}" --help)
    text=$(page "$name")
    diff <(sed -E '/^Examples:$/,/^$/d; s/^Usage: //; /^[A-Za-z]+( commands|[a-z ]* options)?:$/d' <<<"$help" | words) \
        <(sed "/^\.nf/,/^\.fi/d; /^\.[A-Za-z]/d; s/^$name - //" <<<"$text" | words) || fail "$name differs from --help"
    diff <(grep -oE '^ {2,12}(-[A-Za-z-]+(, *)?)+' <<<"$help" | words | sort) <(completed "$@" - | words | sort) ||
        fail "$name completes other options than --help has"
    has "$name" ".SH SYNOPSIS" "$* \[OPTIONS\]*"
    has "$name" .TP "-h, --help" "Print this help message and exit"
    if grep -E '^(TEXT|U?INT|REQUIRED|Excludes:|\[|\.\.\.|$)' <<<"$text"; then fail "$name has a torn item"; fi
    if sed -n '/^options:$/I,$p' <<<"$help" | grep -E '^[^ ].{80}'; then
        fail "$name has a footer wider than 80 columns, which CLI11 2.5 and later would wrap"
    fi
    for below in $(completed "$@" ''); do
        has "$name" ".BR $name-$below (1)*"
        check_command "$@" "$below"
    done
}

for program in "${!programs[@]}"; do
    "$here/../../examples/lockstep/package/generate.sh" "${programs[$program]}" 1.2.3 "$work" "$work"
    # shellcheck source=/dev/null
    source "$work/$program"
    check_command "$program"
done

has lockstep '.TH LOCKSTEP 1 "" "Lockstep 1.2.3" "User Commands"'
has lockstep ".SH COMMANDS" ".SS Everyday" .TP run "run a node until Ctrl-C or SIGTERM"
has lockstep ".SH EXAMPLES" .nf "lockstep run * start the first node"
if "$1" --help | grep -i '^subcommands:'; then fail "a command of lockstep is in no group"; fi
has lockstep-member-remove ".SH OPERANDS" .TP ID "the member's id, as ?lockstep members? shows it" ".SH OPTIONS"
has lockstep-run ".SS Cluster" .TP "--listen HOST:PORT" "where to listen for the other * the node runs alone"
has lockstep-run .TP "--election-timeout TIME" "how long a leader may be silent *"
has lockstep-barrier ".SH NOTES" "Nodes that were not waited for * but all other edits were." ".SH EXAMPLES"
has lockstep-sim ".SH NAME" "lockstep-sim - Runs the shipped node * and checks what it does." ".SH SYNOPSIS"
has lockstep-sim ".SH EXAMPLES" .nf "lockstep-sim play * in a browser"
has lockstep-sim ".SH COMMANDS" ".SS Other" .TP play "break a simulated cluster by hand, in a browser"
has lockstep-sim-explore .TP "--witness Excludes: --change" "the last node is a witness"
[[ $("$2" view --help) == *'(?<event>.*)\n(?<host>\S*) (?<clock>{.*})'* ]] || fail "the expression for ShiViz is wrapped"

completes barrier lockstep bar
completes promote lockstep -C run member pro
completes --force lockstep member remove 3 --f
completes --preferred-leader lockstep run --pref
completes "" lockstep run --election-timeout --l
completes "play all demo consensus machine rendezvous groups explore stories view check-history" lockstep-sim ''
completes "" lockstep-sim --replay --s
completes --nodes lockstep-sim explore --witness --nod
exit $status
