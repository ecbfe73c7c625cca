#!/usr/bin/env bash
# bare_hosts.sh BUILD_DIRECTORY: installs the Debian package on five bare Debian 12 hosts, and follows
# docs/operating/service.md. Two hosts join a cluster of three, and the first three leave it, while files are written.
#
# Each host is an overlay of one root from debootstrap, in a network name space of its own. LOCKSTEP_DEBIAN_MIRROR names
# the mirror. LOCKSTEP_DEBIAN_ROOT names a root that debootstrap has made before; the test does not change it.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
source "$here/../skip.sh"

if [ "${1:-}" != --inside ]; then
    for tool in cpack debootstrap dpkg-shlibdeps file ip; do
        command -v "$tool" >/dev/null || skip "$tool is not installed"
    done
    grep -qx VERSION_CODENAME=bookworm /etc/os-release || skip "a package for Debian 12 must be built on Debian 12"
    isolated=(unshare --mount --pid --fork --kill-child --mount-proc)
    "${isolated[@]}" --net ip link add br0 type bridge || skip "name spaces and bridges need root"
    work=$(mktemp -d /tmp/lockstep-hosts-XXXXXX)
    trap 'rm -rf --one-file-system "$work"' EXIT
    cpack -G DEB --config "$1/CPackConfig.cmake" -B "$work"
    "${isolated[@]}" "$0" --inside "$work"
    exit
fi

work=$2
hosts=(1 2 3 4 5)
trap 'case $? in 0 | 77) ;; *) echo "failed: $BASH_COMMAND"; tail -n 20 "$work"/*.log ;; esac' EXIT
mount -t tmpfs none /run   # holds the names of the network name spaces, and the upper layers

base=${LOCKSTEP_DEBIAN_ROOT:-$work/base}
[ -n "${LOCKSTEP_DEBIAN_ROOT:-}" ] ||
    debootstrap --variant=minbase bookworm "$base" "${LOCKSTEP_DEBIAN_MIRROR:-http://deb.debian.org/debian}" >"$work/debootstrap.out" 2>&1 ||
    skip "debootstrap cannot make a root: $(tail -n 1 "$work/debootstrap.out")"

# make_root NAME LOWER_LAYERS
make_root() {
    mkdir -p "/run/$1"/{upper,work,root}
    mount -t overlay overlay -o "lowerdir=$2,upperdir=/run/$1/upper,workdir=/run/$1/work" "/run/$1/root" ||
        skip "cannot mount an overlay"
    mount -t proc proc "/run/$1/root/proc"
    mount --rbind /dev "/run/$1/root/dev"
}

echo "apt finds what the package depends on"
# The hosts have no route to the mirror, so they get a filled cache. Nothing is installed here.
make_root cache "$base"
cp "$work"/lockstep_*.deb /run/cache/root/tmp/lockstep.deb
cp "$here/run_unit.sh" /run/cache/root/tmp
chroot /run/cache/root apt-get update -qq --error-on=any || skip "apt cannot reach the mirror"
chroot /run/cache/root apt-get install -qq --download-only --no-install-recommends /tmp/lockstep.deb
umount --lazy /run/cache/root

# on N COMMAND...: runs a command as root on host N.
on() { ip netns exec "host$1" chroot "/run/host$1/root" env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive "${@:2}"; }
shared() { echo "/run/host$1/root/srv/shared"; }
ask() { on "$1" lockstep -C /srv/shared "${@:2}"; }

echo "the package installs on each host"
ip netns add switch
ip -n switch link add br0 up type bridge
for n in "${hosts[@]}"; do
    make_root "host$n" "/run/cache/upper:$base"
    ip netns add "host$n"
    ip -n switch link add "port$n" up master br0 type veth peer name eth0 netns "host$n"
    ip -n "host$n" address add "10.0.0.$n/24" dev eth0
    ip -n "host$n" link set eth0 up
    on "$n" apt-get install -qq --no-install-recommends /tmp/lockstep.deb >"$work/host$n.log" 2>&1
    on "$n" mkdir /srv/shared
    on "$n" sh -c "sed s/10.0.0.1:/10.0.0.$n:/ /usr/share/doc/lockstep/example.conf >/etc/lockstep/shared.conf"
done

declare -A service
start() {
    on "$1" /tmp/run_unit.sh shared >"$work/host$1.log" 2>&1 &
    service[$1]=$!
    timeout 60 sh -c "until grep -q serving $work/host$1.log; do sleep 0.1; done"
}

# join N INVITER
join() {
    invitation=$(ask "$2" invite)
    echo "join = ${invitation##* }" >>"/run/host$1/root/etc/lockstep/shared.conf"
    start "$1"
}

# Writes files on host N until end_writing, and keeps a copy of each. Every tenth file is too large for the log.
begin_writing() {
    rm -f "$work/enough"
    for ((count = 0; ; count++)); do
        head -c $((count % 10 == 0 ? 300000 : 100)) /dev/urandom | tee "$work/written/$1-$count" >"$(shared "$1")/$1-$count"
        [ ! -e "$work/enough" ] || break
        sleep 0.1
    done &
    writer=$!
}
end_writing() {
    touch "$work/enough"
    wait $writer
    ask "$1" barrier --all --timeout 3m
}

echo "three hosts form a cluster, and two more join, under a writer"
mkdir "$work/written"
on 1 install -D /dev/null /var/lib/lockstep/shared/found
start 1
begin_writing 1
for n in 2 3 4 5; do join $n $((n - 1)); done
end_writing 1

echo "the first three leave, under a writer"
begin_writing 4
for n in 1 2 3; do
    ask 5 member remove $n --timeout 3m
    status=0 && wait "${service[$n]}" || status=$?
    [ $status = 3 ]
done
end_writing 4

echo "the last two have all $(ls "$work/written" | wc -l) files"
ask 5 members
for n in 4 5; do diff -r --exclude=.lockstep "$work/written" "$(shared $n)"; done
[ "$(on 5 stat -c %U /srv/shared/1-0)" = lockstep ]
