"""pages.py WORK PROGRAM SIMULATOR: copies the manual to WORK/docs, and adds what only the site has.

That is the navigation, the help of each command, a page for each name in docs/api.md, and a page for each file outside
docs/ that a link leads to. The copies keep their line numbers, so Sphinx's warnings also fit the originals.
"""
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
DOCS = HERE.parent
ROOT = DOCS.parent
# Code comes first, so that a lambda such as `[&](int)` is not taken for a link.
CODE_OR_LINK = re.compile(r"^ *(```+).*?^ *\1$|`[^`]*`|\]\((?P<path>[^\s():#]+)(?P<anchor>#[^\s()]*)?\)", re.M | re.S)
API_NAME = re.compile(r"\[`([\w:]+)`\]\((\.\./\S+\.hpp)\)")
# Doxygen must also read the classes from which the listed ones inherit.
BASES = ["cluster/embed/node_handle.hpp", "cluster/embed/service_handle.hpp", "folder/mirror/local/status.hpp"]
LANGUAGES = {".hpp": "cpp", ".cpp": "cpp", ".sh": "bash", ".py": "python", ".yml": "yaml"}


def output(*command: str, given: str = "") -> str:
    return subprocess.run(command, input=given, stdout=subprocess.PIPE, text=True, check=True, cwd=ROOT).stdout


def fenced(language: str, text: str) -> str:
    return f"\n``````{language}\n{text.strip(chr(10))}\n``````\n"


def toctree(pages: list[str], *options: str) -> str:
    return fenced("{toctree}", "\n".join([*options, "", *pages]))


def append(page: Path, text: str) -> None:
    page.parent.mkdir(parents=True, exist_ok=True)
    with page.open("a") as file:
        file.write(text)


def relinked(text: str, source: Path, place: Path, out: Path) -> str:
    """The text of a page that moves from `source` to `place`. Copies all that it links to."""

    def relink(found: re.Match[str]) -> str:
        if not found["path"] or found["path"].endswith(".rst"):  # code, or a page of the API
            return found[0]
        target = (source.parent / found["path"]).resolve()
        if ROOT not in target.parents or not target.exists():  # Sphinx reports the broken link
            return found[0]
        return f"]({os.path.relpath(copy(target, out), place.parent)}{found['anchor'] or ''})"

    return CODE_OR_LINK.sub(relink, text)


def copy(source: Path, out: Path) -> Path:
    """Gives a file or directory of the repository its place in the site, and returns that place."""
    if (source / "README.md").is_file():
        source /= "README.md"
    name = source.relative_to(ROOT)
    is_shown_as_text = source.suffix not in (".md", ".png", ".svg")
    if DOCS in source.parents and not is_shown_as_text:
        place = out / source.relative_to(DOCS)
    else:  # without a dot at the start of a name, which web servers hide
        place = out / f"repository/{name}{'.md' if is_shown_as_text else ''}".replace("/.", "/dot-")
    if place.exists():
        return place
    append(place, "")  # before its links are followed, since they may lead back here
    if source.is_dir():
        append(place, f"# `{name}/`\n" + fenced("text", "\n".join(sorted(os.listdir(source)))))
    elif is_shown_as_text:
        append(place, f"# `{name}`\n" + fenced(LANGUAGES.get(source.suffix, "text"), source.read_text()))
    elif source.suffix == ".md":
        append(place, relinked(source.read_text(), source, place, out))
    else:
        shutil.copyfile(source, place)
    return place


def command_help(program: str, words: list[str]) -> str:
    """The help of a command and of those below it. The man pages' script knows where a help names its commands."""
    name = " ".join(words)
    text = output(program, *words[1:], "--help")
    script = "examples/lockstep/package/help.awk"
    below = output("awk", "-v", "form=commands", "-v", f"command={name}", "-f", script, given=text).split()
    section = f"\n{'#' * len(words)} {name}\n" + fenced("help", text)
    return section + "".join(command_help(program, [*words, word]) for word in below)


def directives(name: str, xml: Path) -> list[str]:
    """Breathe's directives for a qualified name. An overloaded function needs one for each list of parameters."""
    scope, _, last = name.rpartition("::")
    found = []
    for compound in ElementTree.parse(xml / "index.xml").iter("compound"):
        if compound.findtext("name") in (name, name + "< R(Args...)>"):  # unique_function is a specialization
            found = [f"doxygen{compound.get('kind')}:: {compound.findtext('name')}"]
        elif compound.findtext("name") == scope:
            for member in ElementTree.parse(xml / f"{compound.get('refid')}.xml").iter("memberdef"):
                if member.findtext("name") == last:
                    types = ", ".join("".join(part.itertext()) for part in member.findall("param/type"))
                    kind = member.get("kind")
                    found.append(f"doxygen{kind}:: {name}" + (f"({types})" if kind == "function" else ""))
    if not found:
        sys.exit(f"docs/api.md: the headers that it links to do not declare {name}")
    return found


def write_api(work: Path, out: Path) -> None:
    """In the repository, the names in docs/api.md link to their headers. In the site, they link to pages."""
    text = (DOCS / "api.md").read_text()
    headers = {DOCS / header for _, header in API_NAME.findall(text)} | {ROOT / "include/lockstep" / b for b in BASES}
    inputs = " ".join(f'"{header.resolve()}"' for header in sorted(headers))
    output("doxygen", "-", given=f'{(HERE / "Doxyfile").read_text()}INPUT = {inputs}\nOUTPUT_DIRECTORY = "{work}"\n')

    pages = []

    def write_page(found: re.Match[str]) -> str:
        name = found[1]
        public_header = re.findall(r"`<\S+>`", text[: found.start()])[-1]
        body = "\n".join(f".. {directive}" for directive in directives(f"lockstep::{name}", work / "xml"))
        pages.append("api/" + name.replace("::", "-"))
        append(out / f"{pages[-1]}.rst", f"{name}\n{'=' * len(name)}\n\nInclude `{public_header}`.\n\n{body}\n")
        return f"[`{name}`]({pages[-1]}.rst)"

    append(out / "api.md", "")  # so that copy() leaves this page alone
    linked = relinked(API_NAME.sub(write_page, text), DOCS / "api.md", out / "api.md", out)
    append(out / "api.md", linked + toctree(sorted(pages), ":hidden:"))


def main(work: Path, programs: dict[str, str]) -> None:
    out = work / "docs"
    out.mkdir(parents=True)
    write_api(work, out)
    for page in sorted(DOCS.rglob("*.md")):
        copy(page, out)
    for name, program in programs.items():
        append(out / f"commands/{name}.md", command_help(os.path.abspath(program), [name]))
    append(out / "commands.md", toctree([f"commands/{name}" for name in programs], ":maxdepth: 2"))
    for part, pages in re.findall(r"^(\w.*?):(.*(?:\n .*)*)", (HERE / "navigation.txt").read_text(), re.M):
        append(out / "index.md", toctree(pages.split(), ":hidden:", f":caption: {part}"))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), {"lockstep": sys.argv[2], "lockstep-sim": sys.argv[3]})
