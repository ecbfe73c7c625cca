#!/usr/bin/env python3
"""Plants many mutants in one copy of the sources, so that one build serves them all.

    weave.py TREE PATCH...

A function that patches change gets one body for each of them, beside its own. At run time, the variable
LOCKSTEP_MUTANT selects one. Prints the names of the mutants that were planted. A patch that changes anything but the
bodies of functions is left out, and needs a build of its own.
"""

import re
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

# Comments, numbers and literals are matched only to pass over the braces and quotes in them.
TOKEN = re.compile(r"""//.*|/\*[\s\S]*?\*/|\b\d[\w']*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[{};]""")
END_OF_SIGNATURE = re.compile(r"\)(\s|const|noexcept|override|mutable|try)*$")

SELECTION = """\
#include <cstdlib>
#include <cstring>
#define LOCKSTEP_IS_MUTANT(name) [] { \\
    static const char* const selected = std::getenv("LOCKSTEP_MUTANT"); \\
    static const bool is_selected = selected != nullptr && std::strcmp(selected, name) == 0; \\
    return is_selected; }()
"""

Place = tuple[str, int]  # a file, and an index into its pieces


def pieces_of(source: str) -> list[str]:
    """Splits a source. The pieces at odd indexes are the bodies of its outermost functions, unless constexpr."""
    pieces = []
    piece_begin = statement_begin = depth = 0
    for token in TOKEN.finditer(source):
        if token[0] not in "{};":
            continue
        head = source[statement_begin : token.start()]
        statement_begin = token.end()
        if depth > 0:
            depth += {"{": 1, "}": -1, ";": 0}[token[0]]
            if depth == 0:
                pieces.append(source[piece_begin : token.end()])
                piece_begin = token.end()
        elif token[0] == "{" and END_OF_SIGNATURE.search(head) and not re.search(r"\b(constexpr|switch)\b", head):
            pieces.append(source[piece_begin : token.start()])
            piece_begin, depth = token.start(), 1
    return pieces + [source[piece_begin:]]


def patched_sources(tree: Path, patch: Path) -> dict[str, str]:
    files = re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.MULTILINE)
    with tempfile.TemporaryDirectory() as copy:
        for file in files:
            Path(copy, file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(tree / file, Path(copy, file))
        subprocess.run(["patch", "-s", "-p1", "--fuzz=2", "-d", copy, "-i", str(patch.resolve())], check=True)
        return {file: Path(copy, file).read_text() for file in files}


def changed_bodies(tree: Path, patch: Path) -> dict[Place, str]:
    """Empty if the patch changes anything else."""
    bodies: dict[Place, str] = {}
    for file, source in patched_sources(tree, patch).items():
        before, after = pieces_of((tree / file).read_text()), pieces_of(source)
        if before[::2] != after[::2]:
            return {}
        bodies |= {(file, index): body for index, body in enumerate(after) if body != before[index]}
    return bodies


def weave(tree: Path, patches: list[Path]) -> None:
    branches: dict[Place, str] = defaultdict(str)
    for patch in patches:
        bodies = changed_bodies(tree, patch)
        for place, body in bodies.items():
            branches[place] += f'if (LOCKSTEP_IS_MUTANT("{patch.stem}")) {body} else '
        if bodies:
            print(patch.stem)
    for file in {file for file, _ in branches}:
        pieces = pieces_of((tree / file).read_text())
        for index, piece in enumerate(pieces):
            if (file, index) in branches:
                pieces[index] = "{ " + branches[file, index] + piece + " }"
        (tree / file).write_text(SELECTION + "".join(pieces))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit("usage: weave.py TREE PATCH...")
    weave(Path(sys.argv[1]), [Path(patch) for patch in sys.argv[2:]])
