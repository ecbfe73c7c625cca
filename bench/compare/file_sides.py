"""Starts each system that replicates files. It copies the first of three directories to the other two."""

import json
import re
import shlex
import subprocess
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from xml.sax.saxutils import quoteattr

from processes import NODES, Failure, Processes, free_addresses

FileSide = Callable[[Processes, Sequence[Path]], None]

RETRY_SECONDS = 0.05


def lockstep(program: Path, processes: Processes, directories: Sequence[Path], more: Sequence[str] = ()) -> None:
    """An open cluster with admin ports, which every release can run."""
    addresses = free_addresses(2 * NODES)
    for_peers, for_admins = addresses[:NODES], addresses[NODES:]
    for node, directory in enumerate(directories):
        own = [f"--id={node + 1}", f"--dir={directory}", f"--listen={for_peers[node]}", f"--admin={for_admins[node]}"]
        peers = [f"--peer={peer + 1}={address}" for peer, address in enumerate(for_peers) if peer != node]
        processes.start([program, "run", *own, *peers, *more])


def lockstep_with_keys(program: Path, processes: Processes, directories: Sequence[Path]) -> None:
    """A cluster with TLS, formed by the README's commands. The states are below HOME, so on the measured disk."""
    founder = directories[0]
    for directory, address in zip(directories, free_addresses(NODES)):
        join = []
        if directory != founder:
            invited = _ask_until(processes, [program, "invite", founder], lambda said: "--join " in said, "invitation")
            join = ["--join", shlex.split(invited.partition("--join ")[2])[0]]
        processes.start([program, "run", directory, "--listen", address, *join])
    # Nodes join as learners. Until they vote, the founder commits alone, which is quicker.
    _ask_until(processes, [program, "members", founder, "--json"], _all_vote, f"cluster of {NODES} voters")


def _all_vote(members_json: str) -> bool:
    return [member["voter"] for member in json.loads(members_json)["members"]] == [True] * NODES


def _ask_until(processes: Processes, command: Sequence[str | Path], accepts: Callable[[str], bool], wanted: str) -> str:
    """Repeats a command until it succeeds with an accepted output, and returns that output."""
    deadline = time.monotonic() + processes.patience_seconds
    complaint = ""
    while (left := deadline - time.monotonic()) > 0:
        processes.check()
        try:
            said = subprocess.run(command, env=processes.environment(), capture_output=True, text=True, timeout=left)
        except subprocess.TimeoutExpired:
            break
        if said.returncode == 0 and accepts(said.stdout):
            return said.stdout
        complaint = said.stderr.partition("\n")[0]
        time.sleep(RETRY_SECONDS)
    raise Failure(f"no {wanted} after {processes.patience_seconds:g} s" + (f": {complaint}" if complaint else ""))


LSYNCD_CP = "default.direct"
# Without ignore_times, rsync skips an edit that keeps the size and the second of the modification time.
LSYNCD_RSYNC = 'default.rsync, rsync = {whole_file = true, ignore_times = true, _extra = {"--fsync"}}'


def lsyncd(method: str, processes: Processes, directories: Sequence[Path]) -> None:
    source, *targets = (directory.relative_to(processes.directory) for directory in directories)
    here = 'os.getenv("HOME")'  # which is processes.directory, and needs no quoting for Lua
    syncs = [f'sync {{{method}, delay = 0, source = {here}.."/{source}", target = {here}.."/{to}"}}' for to in targets]
    settings = processes.directory / "lsyncd.lua"
    settings.write_text("\n".join(syncs))
    processes.start(["lsyncd", "-nodaemon", "-log", "scarce", settings])


# The first group of options keeps Syncthing on the loopback. The rest follows its guide "Configuration Tuning",
# and shortens its delays. Each version ignores the settings that it does not know.
SYNCTHING_CONFIG = """<configuration version="36">
  <gui enabled="false"/>
  <options>
    <listenAddress>tcp://{address}</listenAddress>
    <globalAnnounceEnabled>false</globalAnnounceEnabled>
    <localAnnounceEnabled>false</localAnnounceEnabled>
    <relaysEnabled>false</relaysEnabled>
    <natEnabled>false</natEnabled>
    <stunKeepaliveStartS>0</stunKeepaliveStartS>
    <urAccepted>-1</urAccepted>
    <crashReportingEnabled>false</crashReportingEnabled>
    <autoUpgradeIntervalH>0</autoUpgradeIntervalH>
    <startBrowser>false</startBrowser>

    <progressUpdateIntervalS>-1</progressUpdateIntervalS>
    <setLowPriority>false</setLowPriority>
    <databaseTuning>large</databaseTuning>
    <maxConcurrentIncomingRequestKiB>1048576</maxConcurrentIncomingRequestKiB>
  </options>
  <folder id="compare" path={path} type="sendreceive" rescanIntervalS="3600"
          fsWatcherEnabled="true" fsWatcherDelayS="{watcher_delay}">
    <pullerDelayS>0</pullerDelayS>
    <scanProgressIntervalS>-1</scanProgressIntervalS>
    <weakHashThresholdPct>101</weakHashThresholdPct>
    <caseSensitiveFS>true</caseSensitiveFS>
    {members}
  </folder>
  {devices}
</configuration>
"""
SYNCTHING_DEVICE = '<device id="{}" compression="never"><address>{}</address></device>'
SYNCTHING_DEVICE_ID = re.compile(r"[A-Z2-7]{7}(-[A-Z2-7]{7}){7}")


@dataclass(frozen=True)
class SyncthingVersion:
    """What differs between the major versions."""

    watcher_delay_seconds: float  # the least that it accepts
    generate_options: Sequence[str]
    other_delays: str = ""

    @property
    def settings(self) -> str:
        return f"fsWatcherDelayS {self.watcher_delay_seconds}{self.other_delays}, with fsync, tuned by its guide"


SYNCTHING_1 = SyncthingVersion(1, ["--no-default-folder", "--skip-port-probing"])
SYNCTHING_2 = SyncthingVersion(0.01, ["--no-port-probing"], ", pullerDelayS 0")


def syncthing(version: SyncthingVersion, processes: Processes, directories: Sequence[Path]) -> None:
    addresses = free_addresses(NODES)
    homes = [processes.directory / f"home{node + 1}" for node in range(NODES)]
    ids = [_new_syncthing_device(version, processes, home) for home in homes]
    members = "".join(f'<device id="{each}"/>' for each in ids)
    for node, home in enumerate(homes):
        # Only the later node of a pair dials. If both did at once, they could drop both connections and pause.
        dialled = [f"tcp://{address}" if peer < node else "dynamic" for peer, address in enumerate(addresses)]
        devices = "".join(map(SYNCTHING_DEVICE.format, ids, dialled))
        config = SYNCTHING_CONFIG.format(
            address=addresses[node],
            path=quoteattr(str(directories[node])),
            watcher_delay=version.watcher_delay_seconds,
            members=members,
            devices=devices,
        )
        (home / "config.xml").write_text(config)
        processes.start(["syncthing", "serve", "--home", home, "--no-browser", "--no-restart", "--no-upgrade"])


def _new_syncthing_device(version: SyncthingVersion, processes: Processes, home: Path) -> str:
    """Makes a key in `home`, and returns its device id."""
    command = ["syncthing", "generate", f"--home={home}", *version.generate_options]
    said = subprocess.run(command, env=processes.environment(), capture_output=True, text=True)
    found = SYNCTHING_DEVICE_ID.search(said.stdout + said.stderr)
    if said.returncode != 0 or not found:
        raise Failure(f"syncthing generate ended with status {said.returncode}, and printed no device id")
    return found[0]
