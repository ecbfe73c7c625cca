#!/usr/bin/env python3
"""Checks the format, the lints and the types of the pages' scripts and styles. `--fix` formats them first.

The sources are string literals in include/lockstep/folder/http/page/, and the files in sim/view/play. This script copies them
to build/page/sources, and installs its tools there with npm."""
import re
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
WORK = TOP / "build/page"
PLAYGROUND = TOP / "sim/view/play"
LITERAL = re.compile(r'"/(?P<name>[\w-]+\.(?:js|css))",\s*R"asset\((?P<text>.*)\)asset"', re.DOTALL)


def install_tools() -> None:
    lock, installed = HERE / "package-lock.json", WORK / "node_modules/installed-lock.json"
    WORK.mkdir(parents=True, exist_ok=True)
    for settings in HERE.glob("*.json"):
        shutil.copy(settings, WORK)
    if not installed.exists() or installed.read_bytes() != lock.read_bytes():
        subprocess.run(["npm", "ci", "--engine-strict", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=WORK, check=True)
        shutil.copy(lock, installed)


def passes(tool: str, *arguments: str) -> bool:
    return subprocess.run([WORK / "node_modules/.bin" / tool, *arguments], cwd=WORK).returncode == 0


def main(fixes: bool) -> bool:
    install_tools()
    sources = WORK / "sources"
    shutil.rmtree(sources, ignore_errors=True)
    sources.mkdir()
    shutil.copytree(PLAYGROUND, sources / "play", ignore=shutil.ignore_patterns("*.html"))
    headers = (TOP / "include/lockstep/folder/http/page").glob("*.hpp")
    literals = {header: found for header in headers if (found := LITERAL.search(header.read_text()))}
    for found in literals.values():
        (sources / found["name"]).write_text(found["text"])
    is_clean = passes("biome", "check", "--error-on-warnings", *(["--write"] if fixes else []))
    for header, found in literals.items():
        if (text := (sources / found["name"]).read_text()) != found["text"]:
            header.write_text(found.string[: found.start("text")] + text + found.string[found.end("text") :])
    if fixes:
        shutil.copytree(sources / "play", PLAYGROUND, dirs_exist_ok=True)
    return passes("tsc") and is_clean


if sys.argv[1:] not in ([], ["--fix"]):
    sys.exit("usage: check_sources.py [--fix]")
sys.exit(0 if main(fixes=len(sys.argv) > 1) else 1)
