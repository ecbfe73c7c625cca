"""Sphinx's configuration. It reads the copy of the manual that pages.py writes."""
# Debian has no type stubs for docutils and Pygments, and the check of types also runs without Sphinx.
# mypy: warn-unused-ignores=False
import re
from pathlib import Path
from typing import Any

from docutils import nodes  # type: ignore
from pygments.lexers.special import TextLexer  # type: ignore
from sphinx import addnodes  # type: ignore

project = "Lockstep"
extensions = ["myst_parser", "breathe"]
myst_heading_anchors = 6
highlight_language = "none"
smartquotes = False  # they would turn --option into a dash

breathe_projects = {"lockstep": str(Path(__file__).parents[2] / "build/site_sources/xml")}
breathe_default_project = "lockstep"
breathe_default_members = ("members", "undoc-members")
breathe_show_include = False  # most classes are defined in internal headers

html_theme = "furo"
html_title = "Lockstep"
html_static_path = ["site.css"]
html_css_files = ["site.css"]
html_search_scorer = str(Path(__file__).with_name("scorer.js"))
html_show_copyright = html_show_sphinx = html_copy_source = html_use_index = False


def link_cited_pages(page: str, tree: Any) -> None:
    """Turns each "docs/PAGE.md" in the comments of a header into a link."""
    for text in list(tree.findall(nodes.Text)):
        parts = re.split(r"\bdocs/([\w/-]+)\.md", text)
        if len(parts) > 1:
            pieces = [nodes.Text(part) for part in parts]
            for i in range(1, len(parts), 2):
                link = dict(refdomain="std", reftype="doc", reftarget="/" + parts[i], refexplicit=False, refwarn=True)
                pieces[i] = addnodes.pending_xref("", nodes.inline("", parts[i]), refdoc=page, **link)
            text.parent.replace(text, pieces)


def finish_page(app: Any, tree: Any) -> None:
    page = app.env.docname
    if page.startswith(("internals/", "repository/")):
        app.env.metadata[page].update(orphan="", nosearch="")
    if page.startswith("api/"):
        link_cited_pages(page, tree)


def shorten_search(app: Any, env: Any) -> None:
    """The search would list each overload of a function, and each parameter of each overload."""
    names: dict[str, Any] = {}
    for entry in env.domains["cpp"].get_objects():
        if not entry[2].endswith("Param"):
            names.setdefault(entry[0], entry)
    env.domains["cpp"].get_objects = names.values


def bundle_theme_script(app: Any, error: Any) -> None:
    """Debian's Furo ships its script as a module, which the pages cannot load. Joins it with what it imports."""
    script = Path(app.outdir) / "_static/scripts/furo.js"
    imported = 'import Gumshoe from "./gumshoe-patched.js";'
    if not error and imported in (text := script.read_text()):
        script.write_text(text.replace(imported, script.with_name("gumshoe-patched.js").read_text()))


def setup(app: Any) -> None:
    app.connect("build-finished", bundle_theme_script)
    app.connect("env-updated", shorten_search)
    app.connect("doctree-read", finish_page)
    for language in ("crontab", "help"):
        app.add_lexer(language, TextLexer)
