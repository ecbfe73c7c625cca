#!/usr/bin/env python3
"""compile_alone.py JOBS HEADER...: compiles each header alone with clang, from the top of the checkout.

Parsing the same includes again would take most of the time. So a header starts from the precompiled form of another
one that it includes anyway. It sees no declaration that it would not see alone.
"""

import asyncio
import re
import sys
import tempfile
from collections import defaultdict
from functools import cache
from pathlib import Path

COMPILER = ("clang++-19", "-std=c++20", "-Iinclude", "-I.", "-fpch-instantiate-templates", "-fno-crash-diagnostics")
# The cost of a header from outside, in headers of the project. Only the speed depends on these guesses.
BOOST_WEIGHT = 20
OTHER_WEIGHT = 3


@cache
def includes(name: str) -> list[str]:
    """What a header of the project includes before its first condition."""
    for path in Path("include", name), Path(name):
        if path.is_file():
            return re.findall(r"^#include <(.+?)>", path.read_text().partition("\n#if")[0], re.MULTILINE)
    return []


@cache
def reached(name: str) -> set[str]:
    found, unread = {name}, [name]
    while unread:
        new = set(includes(unread.pop())) - found
        found |= new
        unread += new
    return found


@cache
def weight(name: str) -> int:
    weights = {"lockstep": 1, "sim": 1, "boost": BOOST_WEIGHT}
    return sum(weights.get(other.partition("/")[0], OTHER_WEIGHT) for other in reached(name))


def group_by_base(names: set[str]) -> dict[str | None, list[str]]:
    """The base of a header is the heaviest of the others that it includes."""
    groups = defaultdict(list)
    for name in sorted(names):
        bases = sorted(other for other in reached(name) & names if name not in reached(other))
        groups[max(bases, key=weight, default=None)].append(name)
    return groups


async def compiles(source: Path, *options: str, quiet: bool = False) -> bool:
    errors = asyncio.subprocess.DEVNULL if quiet else None
    compiler = await asyncio.create_subprocess_exec(*COMPILER, *options, source, stderr=errors)
    return await compiler.wait() == 0


async def compile_all(names: set[str], jobs: int, work: Path) -> bool:
    based_on = group_by_base(names)
    compilers = asyncio.Semaphore(jobs)

    async def compile_group(base: str | None, *options: str) -> bool:
        return all(await asyncio.gather(*(compile_header(name, *options) for name in based_on[base])))

    async def compile_header(name: str, *options: str) -> bool:
        source = work / name.replace("/", "-")
        source.write_text(f"#include <{name}>\n")
        precompiled = source.with_suffix(".pch")
        output = ("-o", str(precompiled)) if based_on[name] else ("-fsyntax-only",)
        async with compilers:
            # clang crashes on some chains of precompiled headers, so only a failure without them counts.
            passed = await compiles(source, *options, *output, quiet=True) or await compiles(source, *output)
        if not passed:
            print(f"{name} does not compile alone", file=sys.stderr)
            await compile_group(name, *options)
            return False
        passed = await compile_group(name, "-include-pch", str(precompiled))
        precompiled.unlink(missing_ok=True)
        return passed

    return await compile_group(None)


def main(jobs: str, *paths: str) -> int:
    names = {path.removeprefix("include/") for path in paths}
    with tempfile.TemporaryDirectory() as work:
        return 0 if asyncio.run(compile_all(names, int(jobs), Path(work))) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
