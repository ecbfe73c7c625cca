"""Finds the sides of a run: Lockstep, and the chosen peers that are installed."""

import re
import shutil
import subprocess
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import commit_sides
import failover
import file_sides
from options import TREE_ROWS, Options
from processes import Failure
from results import ALL_SPARES, BASELINE, CLUSTER, KEYS, LIBRAFT, LOCKSTEP, NO_SPARES, ON_LOOP, RSYNC, SYNCTHING
from results import CP, GATHERER, TLS, TREE_FLOOR, TUNED, Results

# The Debian packages of each peer. The first gives its version.
PACKAGES = {
    "libraft": ["libraft-dev", "libuv1-dev", "gcc", "libc6-dev"],
    "etcd": ["etcd-server"],
    "lsyncd": ["lsyncd", "rsync"],
    "syncthing": ["syncthing"],
}
# A program on the PATH stands in for its package.
PROGRAMS = {"etcd-server": "etcd", "lsyncd": "lsyncd", "rsync": "rsync", "syncthing": "syncthing"}


@dataclass
class Sides:
    commits: dict[str, commit_sides.CommitSide] = field(default_factory=dict)
    files: dict[str, file_sides.FileSide] = field(default_factory=dict)
    reads: dict[str, commit_sides.CommitSide] = field(default_factory=dict)
    failovers: dict[str, failover.FailoverSide] = field(default_factory=dict)
    has_rsync: bool = False


def installed_version(package: str) -> str | None:
    if package in PROGRAMS:
        return _program_version(PROGRAMS[package])
    if shutil.which("dpkg-query") is None:
        return None
    command = ["dpkg-query", "--show", "--showformat=${db:Status-Status} ${source:Upstream-Version}\n", package]
    words = subprocess.run(command, capture_output=True, text=True).stdout.split()
    return words[1] if words[:1] == ["installed"] else None


def _program_version(program: str) -> str | None:
    if shutil.which(program) is None:
        return None
    said = subprocess.run([program, "--version"], capture_output=True, text=True).stdout
    found = re.search(r"[0-9]+(\.[0-9]+)+", said)
    return found[0] if found else "unknown"


def find(options: Options, directory: Path, results: Results) -> Sides:
    """Notes in `results` the version of each peer, or why it does not run."""
    sides = Sides(has_rsync=shutil.which("rsync") is not None)
    if not sides.has_rsync and set(options.rows) & set(TREE_ROWS):
        results.notes.append(f"{TREE_FLOOR}: left out, because rsync is not installed")
    sides.commits[LOCKSTEP] = partial(commit_sides.embedded, [options.latency, "--node", "commit"])
    sides.commits[CLUSTER] = partial(commit_sides.embedded, [options.latency, "--node", "cluster"])
    sides.commits[ON_LOOP] = partial(commit_sides.embedded, [options.latency, "--node", "cluster-on-loop"])
    sides.commits[TLS] = partial(commit_sides.embedded_with_keys, [options.latency, "--node", "cluster-tls"])
    sides.commits[GATHERER] = partial(commit_sides.embedded, [options.latency, "--node", "gatherer"])
    sides.reads[CLUSTER] = partial(commit_sides.embedded, [options.latency, "--node", "cluster"], verb="read")
    sides.failovers[CLUSTER] = partial(commit_sides.start_embedded, [options.latency, "--node", "cluster"])
    sides.files[LOCKSTEP] = partial(file_sides.lockstep, options.lockstep)
    sides.files[KEYS] = partial(file_sides.lockstep_with_keys, options.lockstep)
    for side, budget in ((NO_SPARES, "0"), (ALL_SPARES, "all")):
        sides.files[side] = partial(file_sides.lockstep, options.lockstep, more=[f"--spare-max={budget}"])
    if options.baseline is not None:
        sides.files[BASELINE] = partial(file_sides.lockstep, options.baseline)
    if options.baseline_latency is not None:
        baseline: list[str | Path] = [options.baseline_latency, "--node", "cluster"]
        sides.commits[BASELINE] = partial(commit_sides.embedded, baseline)
        sides.reads[BASELINE] = partial(commit_sides.embedded, baseline, verb="read")
    for peer, packages in PACKAGES.items():
        if peer not in options.peers:
            results.notes.append(f"{peer}: left out by --peers")
        elif missing := [package for package in packages if installed_version(package) is None]:
            results.notes.append(f"{peer}: not installed; run apt-get install {' '.join(missing)}")
        else:
            results.notes.append(f"{peer}: version {installed_version(packages[0])}")
            try:
                _add(peer, sides, directory, results)
            except Failure as failure:
                results.notes.append(f"{peer}: left out: {failure}")
    return sides


def _add(peer: str, sides: Sides, directory: Path, results: Results) -> None:
    match peer:
        case "libraft":
            node = commit_sides.build_libraft_node(directory)
            sides.commits[LIBRAFT] = partial(commit_sides.embedded, [node, "plain"])
            sides.commits[TUNED] = partial(commit_sides.embedded, [node, "tuned"])
            sides.failovers[LIBRAFT] = partial(commit_sides.start_embedded, [node, "failover"])
        case "etcd":
            sides.commits["etcd"] = commit_sides.etcd
            sides.reads["etcd"] = partial(commit_sides.etcd, reads=True)
            sides.failovers["etcd"] = partial(commit_sides.start_etcd_with_client, more=failover.ETCD_OPTIONS)
        case "lsyncd":
            sides.files[CP] = partial(file_sides.lsyncd, file_sides.LSYNCD_CP)
            sides.files[RSYNC] = partial(file_sides.lsyncd, file_sides.LSYNCD_RSYNC)
        case "syncthing":
            is_first = str(installed_version("syncthing")).startswith("1.")
            version = file_sides.SYNCTHING_1 if is_first else file_sides.SYNCTHING_2
            sides.files[SYNCTHING] = partial(file_sides.syncthing, version)
            results.notes.append(f"syncthing: {version.settings}")
