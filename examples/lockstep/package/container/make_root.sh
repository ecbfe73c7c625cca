#!/usr/bin/env bash
# Fills a directory with the files of the image: the program, its libraries, and an empty /data. It has no shell.
#
#   make_root.sh PROGRAM DIRECTORY
set -euo pipefail
[ $# = 2 ] || { echo "usage: make_root.sh PROGRAM DIRECTORY" >&2; exit 2; }
program=$1 root=$2
user=10001
umask 022

libraries=$(ldd "$program")
if grep 'not found' <<<"$libraries" >&2; then exit 1; fi
install -D --strip "$program" "$root/usr/bin/lockstep"
grep -o '/[^ ]*' <<<"$libraries" | while read -r library; do install -D "$library" "$root$library"; done

install -d "$root/etc" "$root/run/secrets"
echo "lockstep:x:$user:$user::/data:/nonexistent" >"$root/etc/passwd"
echo "lockstep:x:$user:" >"$root/etc/group"
echo "hosts: files dns" >"$root/etc/nsswitch.conf"
# A new volume of Docker takes the owner of this directory.
install -d -o "$user" -g "$user" "$root/data"
