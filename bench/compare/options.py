"""The command line. A bad option ends the program with one line and status 2, before any work begins."""

import argparse
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn

from results import P99_SAMPLES_MIN

FAILOVER_ROWS = ("failover", "frozen")
LIBRARY_ROWS = ("commit", "load", "read", "reads", *FAILOVER_ROWS)
TREE_ROWS = ("tree", "beside", "trees")
ROWS = (*LIBRARY_ROWS, "small", "saves", "large", "tmpfs", "append", "cpu", "bytes", "xfs", "btrfs", *TREE_ROWS)
PEERS = ("libraft", "etcd", "lsyncd", "syncthing")
UNITS = {"G": 1 << 30, "M": 1 << 20, "K": 1 << 10, "": 1}
MAX_BYTES, MAX_COUNT, MAX_SAVES, MAX_SECONDS = 64 << 30, 100, 100_000, 3600
MIN_EXT4_BYTES = 512 << 20  # a smaller one would get blocks of 1 KiB
BUILD = Path(__file__).resolve().parents[2] / "build/default"


@dataclass(frozen=True)
class Options:
    rows: list[str]
    peers: list[str]
    turns: int
    failovers: int
    seconds: float
    saves: int
    patience: float
    small: int
    large: int
    base: int
    appended: int
    tree: Path
    copies: int
    directory: Path
    ext4: int | None
    tmpfs: Path
    lockstep: Path
    latency: Path
    baseline: Path | None
    baseline_latency: Path | None
    svg: Path | None
    headline_svg: Path | None
    goals: bool


def size_text(size: int) -> str:
    unit = next(unit for unit, factor in UNITS.items() if size % factor == 0)
    return f"{size // UNITS[unit]} {unit}iB" if unit else f"{size} bytes"


def file_system_of(directory: Path) -> str:
    command = ["findmnt", "--noheadings", "--output=FSTYPE", f"--target={directory}"]
    return subprocess.run(command, capture_output=True, text=True).stdout.strip().rpartition("\n")[2]


def _refuse(message: str) -> NoReturn:
    print(f"compare: {message}", file=sys.stderr)
    sys.exit(2)


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        _refuse(message)


def _size(text: str) -> int:
    found = re.fullmatch(r"([0-9]{1,12})([KMG]?)", text)
    size = int(found[1]) * UNITS[found[2]] if found else 0
    if not 16 <= size <= MAX_BYTES:  # two shorter edits could be the same by chance
        raise argparse.ArgumentTypeError(f"want a size such as 4K or 256M, from 16 bytes to {size_text(MAX_BYTES)}")
    return size


def _count(text: str, most: int = MAX_COUNT) -> int:
    if not re.fullmatch(r"[0-9]{1,9}", text) or not 1 <= int(text) <= most:
        raise argparse.ArgumentTypeError(f"want a number from 1 to {most}")
    return int(text)


def _seconds(text: str) -> float:
    if not re.fullmatch(r"[0-9]+(\.[0-9]+)?", text) or not 0.1 <= float(text) <= MAX_SECONDS:
        raise argparse.ArgumentTypeError(f"want seconds from 0.1 to {MAX_SECONDS}")
    return float(text)


def _some_of(known: Sequence[str], may_be_none: bool = False) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if may_be_none and text == "none":
            return []
        if not set(text.split(",")) <= set(known):
            raise argparse.ArgumentTypeError("want some of " + ",".join(known))
        return [name for name in known if name in text.split(",")]

    return parse


def _path(text: str) -> Path:
    return Path(text).absolute()


def _parser() -> _Parser:
    parser = _Parser(prog="compare", description="Runs the same work on Lockstep and on the installed peers.")

    def add(name: str, parse: Callable[[str], object], default: object, meaning: str) -> None:
        if default is None:
            parser.add_argument(name, type=parse, help=meaning)
        else:
            parser.add_argument(name, type=parse, default=str(default), help=meaning + " (default: %(default)s)")

    add(
        "--rows",
        _some_of(ROWS),
        ",".join(row for row in ROWS if row != "trees"),
        "the work to measure; the row trees runs only if named",
    )
    add("--peers", _some_of(PEERS, may_be_none=True), ",".join(PEERS), "the peers to run, or none")
    add("--turns", _count, 3, "how often each side does each work")
    add("--failovers", _count, 9, "the turns of each side in the rows failover and frozen, instead of --turns")
    add("--seconds", _seconds, 2, "the length of a turn with commits or small files")
    add("--saves", lambda text: _count(text, MAX_SAVES), P99_SAMPLES_MIN, "the fewest saves of a side, over all turns")
    add("--patience", _seconds, 30, "the seconds after which an edit counts as lost; large files get more")
    add("--small", _size, "1K", "the size of a small file")
    add("--large", _size, "256M", "the size of a large file")
    add("--base", _size, "1G", "the size of the file that is appended to")
    add("--appended", _size, "1M", "the size of the appended part")
    add("--tree", _path, "/usr/include/boost", "the source tree that is copied")
    add("--copies", _count, 10, "how many copies of the tree the row trees makes")
    add("--directory", _path, tempfile.gettempdir(), "a directory on the disk to be measured")
    add("--ext4", _size, None, "measure on a new ext4 of this size with a journal, in a loop device; needs root")
    add("--tmpfs", _path, "/dev/shm", "a directory on a tmpfs")
    add("--lockstep", _path, BUILD / "lockstep", "the program, for files")
    add("--latency", _path, BUILD / "bench/replication_latency", "the benchmark with Lockstep's nodes for commits")
    add("--baseline", _path, None, "another build of the program, as one more side for files")
    add("--baseline-latency", _path, None, "another build of --latency, as one more side for commits and reads")
    add("--svg", _path, None, "also write a plot to this file")
    add("--headline-svg", _path, None, "also write a plot of only the headline figures to this file")
    parser.add_argument("--goals", action="store_true", help="also print the project's goals, and which are met")
    return parser


def parse(arguments: Sequence[str]) -> Options:
    options = Options(**vars(_parser().parse_args(arguments)))
    rows = set(options.rows)
    programs = {
        "--latency": options.latency if rows & set(LIBRARY_ROWS) else None,
        "--lockstep": options.lockstep if rows - set(LIBRARY_ROWS) else None,
        "--baseline": options.baseline,
        "--baseline-latency": options.baseline_latency,
    }
    for name, program in programs.items():
        if program is not None and not (os.path.isfile(program) and os.access(program, os.X_OK)):
            _refuse(f"{name} {program}: no such program; bench/README.md says how to build it")
    if not _is_writable_directory(options.directory):
        _refuse(f"--directory {options.directory}: want a writable directory")
    if file_system_of(options.directory) == "tmpfs" and rows - {"tmpfs", "cpu"}:
        _refuse(f"--directory {options.directory}: nothing is durable on a tmpfs; name a directory on a disk")
    if options.ext4 is not None and options.ext4 < MIN_EXT4_BYTES:
        _refuse(f"--ext4: want at least {size_text(MIN_EXT4_BYTES)}")
    if rows & set(TREE_ROWS):
        if not os.path.isdir(options.tree) or options.directory.resolve().is_relative_to(options.tree.resolve()):
            _refuse(f"--tree {options.tree}: want a directory that does not contain --directory")
    if rows & {"tmpfs", "cpu"}:
        if not _is_writable_directory(options.tmpfs) or file_system_of(options.tmpfs) != "tmpfs":
            _refuse(f"--tmpfs {options.tmpfs}: want a writable directory on a tmpfs")
    for name, plot in {"--svg": options.svg, "--headline-svg": options.headline_svg}.items():
        if plot is not None and (os.path.isdir(plot) or not _is_writable_directory(plot.parent)):
            _refuse(f"{name} {plot}: cannot be written")
    return options


def _is_writable_directory(path: Path) -> bool:
    return os.path.isdir(path) and os.access(path, os.W_OK | os.X_OK)
