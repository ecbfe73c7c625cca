#!/usr/bin/env python3
"""compile_alone.py JOBS HEADER...: compiles each header alone with clang, from the top of the checkout.

Parsing the same includes again would take most of the time. So a header starts from the precompiled form of another
one that it includes anyway. It sees no declaration that it would not see alone.
"""

import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

COMPILER = ("tests/toolchains/clang++", "-std=c++23", "-Iinclude", "-I.", "-fpch-instantiate-templates")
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


def group_by_base(names: set[str]) -> dict[str, list[str]]:
    """Picks the base that saves most, while one does. A base has none itself: such chains have crashed clang."""
    users = {base: [name for name in names if name != base and base in reached(name)] for base in sorted(names)}
    saved = dict.fromkeys(names, 0)
    base_of = {name: name for name in sorted(names)}

    def gain(base: str) -> int:
        return sum(max(0, weight(base) - saved[name]) for name in users[base] if name in users) - saved[base]

    while users and gain(base := max(users, key=gain)) > 0:
        base_of[base] = base
        for name in users.pop(base):
            if name in users and saved[name] < weight(base):
                base_of[name], saved[name] = base, weight(base)
    return {base: [name for name in base_of if base_of[name] == base != name] for base in sorted(set(base_of.values()))}


def compiles(work: str, name: str, *options: str) -> bool:
    source = Path(work, name.replace("/", "-"))
    source.write_text(f"#include <{name}>\n")
    return subprocess.call([*COMPILER, *options, source]) == 0


def compile_group(base: str, names: list[str]) -> bool:
    with tempfile.TemporaryDirectory() as work:
        precompiled = f"{work}/base.pch"
        if not compiles(work, base, "-o", precompiled):
            return False
        return all([compiles(work, name, "-include-pch", precompiled, "-fsyntax-only") for name in names])


def main(jobs: str, *paths: str) -> int:
    groups = group_by_base({path.removeprefix("include/") for path in paths})
    with ThreadPoolExecutor(int(jobs)) as pool:
        passed = list(pool.map(compile_group, groups.keys(), groups.values()))
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
