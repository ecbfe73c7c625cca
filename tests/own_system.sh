# Sourced, after skip.sh, by tests that install packages and must leave the machine as it is. They need root.

# isolated COMMAND...: runs the command with mounts, a network and processes of its own.
isolated() { unshare --mount --net --pid --fork --kill-child --mount-proc "$@"; }

# overlay_system: call it only in an isolated command. Changes below /etc, /usr and /var then end with that command.
overlay_system() {
    local top
    ip link set lo up
    mount -t tmpfs none /run   # hides the machine's systemd from the scripts of packages
    for top in etc usr var; do
        mkdir -p /run/overlay/$top/{upper,work}
        mount -t overlay overlay -o "lowerdir=/$top,upperdir=/run/overlay/$top/upper,workdir=/run/overlay/$top/work" /$top ||
            skip "cannot mount an overlay"
    done
}
