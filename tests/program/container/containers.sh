#!/usr/bin/env bash
# Runs containers_test.py with a network and a /run of its own, so that it leaves nothing on the machine.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
source "$here/../../skip.sh"

[ "$(id -u)" = 0 ] || skip "containers need root"
for tool in runc umoci ip openssl; do command -v "$tool" >/dev/null || skip "$tool is not installed"; done
/usr/bin/python3 -c 'import yaml' 2>/dev/null || skip "python3-yaml is not installed"
[ -d /proc/sys/net/ipv6 ] || skip "this kernel has no IPv6"
unshare --net --mount true || skip "this machine allows no namespaces"
export PYTHONPATH=$here/..
exec unshare --net --mount sh -ec 'mount -t tmpfs run /run; exec /usr/bin/python3 -B -u "$@"' sh "$here/containers_test.py" "$@"
