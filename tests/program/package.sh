#!/usr/bin/env bash
# package.sh BUILD_DIRECTORY: makes the Debian package, installs it, and uses it as docs/operating/service.md describes.
# The test has its own mounts, network and processes. It installs into overlays, so the machine stays as it is.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
source "$here/../skip.sh"
source "$here/../own_system.sh"

if [ "${1:-}" != --inside ]; then
    for tool in cpack dpkg dpkg-shlibdeps file groff ip setpriv systemd-analyze; do
        command -v "$tool" >/dev/null || skip "$tool is not installed"
    done
    isolated true || skip "name spaces need root"
    work=$(mktemp -d /tmp/lockstep-package-XXXXXX)
    trap 'rm -rf "$work"' EXIT
    chmod 755 "$work"
    cpack -G DEB --config "$1/CPackConfig.cmake" -B "$work"
    isolated "$0" --inside "$work"
    exit
fi

work=$2
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
trap '[ $? = 0 ] || { echo "failed: $BASH_COMMAND"; tail -n 20 "$work"/*.log; }' EXIT
overlay_system
mount -t tmpfs none /srv

echo "the package installs"
dpkg --path-include='*' --install "$work"/lockstep_*.deb
lockstep-sim --version

echo "systemd accepts both units without a warning"
systemd-analyze verify --man=no lockstep@shared.service 2>&1 | diff /dev/null -
XDG_RUNTIME_DIR=/run systemd-analyze verify --man=no --user lockstep@shared.service 2>&1 | diff /dev/null -
[ "$(cat /usr/lib/systemd/{system,user}/lockstep@.service | grep -cx Type=notify)" = 2 ]

echo "each command has a man page with its options"
for page in /usr/share/man/man1/lockstep*.1.gz; do zcat "$page" | groff -man -ww -z 2>&1 | diff /dev/null -; done
for command in lockstep "lockstep run" "lockstep member remove" lockstep-sim "lockstep-sim explore"; do
    text=$(zcat "/usr/share/man/man1/${command// /-}.1.gz" | groff -man -Tascii -P-cbou)
    for option in $($command --help | grep -o -- '--[a-z-]*'); do [[ $text == *"$option"* ]]; done
done

echo "bash completes commands and options"
source /usr/share/bash-completion/completions/lockstep
completed() { COMP_WORDS=(lockstep "$@") COMP_CWORD=$# && _lockstep && echo "${COMPREPLY[*]}"; }
[ "$(completed bar)" = barrier ]
[ "$(completed -C run member pro)" = promote ]
[ "$(completed member remove 3 --f)" = --force ]
[ "$(completed run --config '')" = "" ]

unit=/usr/lib/systemd/system/lockstep@.service
setting() { sed -n "s/^$1=//p" $unit; }

service() { "$here/run_unit.sh" "$1"; }

# configure N [LINE]: the directory belongs to another user, and only the capabilities let the node use it.
configure() {
    install -d -m 700 -o daemon "/srv/node$1"
    sed "s|/srv/shared|/srv/node$1|; s|10.0.0.1:8001|127.0.0.1:800$1|" /usr/share/doc/lockstep/example.conf >"/etc/lockstep/node$1.conf"
    echo "${2:-}" >>"/etc/lockstep/node$1.conf"
}

start() {
    service "node$1" >"$work/node$1.log" 2>&1 &
    running[$1]=$!
    timeout 60 sh -c "until grep -q serving $work/node$1.log; do sleep 0.1; done"
}

# ask N COMMAND...: gives a command as a member of the group.
ask() { setpriv --reuid nobody --regid nogroup --groups lockstep lockstep -C "/var/lib/lockstep/node$1" "${@:2}"; }

join() {
    configure "$1" "join = $(ask 1 invite | awk '{ print $NF }')"
    start "$1"
}

echo "the service founds a cluster only on request, and is not restarted otherwise"
configure 1
status=0 && service node1 || status=$?
[[ " $(setting RestartPreventExitStatus) " == *" $status "* ]]
touch /var/lib/lockstep/node1/found
start 1
join 2
join 3

echo "a user outside the group gives no commands, even if the permissions would allow it"
chmod o+rwx /var/lib/lockstep/node2 /var/lib/lockstep/node2/admin.sock
said=$(setpriv --reuid nobody --regid nogroup --clear-groups lockstep -C /var/lib/lockstep/node2 status 2>&1 || true)
[[ $said == *"may use its socket"* ]]

echo "a file keeps its owner when another node edits it"
install -m 600 -o daemon /dev/null /srv/node1/owned
ask 1 barrier --all --timeout 90s
echo edited >/srv/node2/owned
ask 2 barrier --all --timeout 90s
[ "$(stat -c %U /srv/node1/owned) $(cat /srv/node1/owned)" = "daemon edited" ]

echo "a removed node is not restarted for ever"
timeout 90 sh -c "until grep -q 'nodes 1, 2 and 3 vote' $work/node2.log; do sleep 0.1; done"   # the last voter cannot go
ask 2 member remove 1 --timeout 2m
wait "${running[1]}" || true
status=0 && service node1 || status=$?
[[ " $(setting RestartPreventExitStatus) " == *" $status "* ]]

echo "a purge keeps the states"
dpkg --purge lockstep
[ ! -e /usr/bin/lockstep ]
[ -e /var/lib/lockstep/node2/key ]
