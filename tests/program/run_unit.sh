#!/usr/bin/env bash
# run_unit.sh NAME: runs the command of the installed lockstep@NAME.service as systemd would: as the unit's user, with its
# capabilities and its state directory.
set -euo pipefail
setting() { sed -n "s/^$1=//p" /usr/lib/systemd/system/lockstep@.service; }

capabilities=$(setting AmbientCapabilities | sed 's/CAP_/+/g; s/ /,/g' | tr A-Z a-z)
install -d -m "$(setting StateDirectoryMode)" -o "$(setting User)" -g "$(setting Group)" "/var/lib/lockstep/$1"
exec setpriv --reuid "$(setting User)" --regid "$(setting Group)" --init-groups --no-new-privs \
    --inh-caps "$capabilities" --ambient-caps "$capabilities" $(setting ExecStart | sed "s/%i/$1/g")
