#!/usr/bin/env python3
"""Fails for each excuse of the simulator whose quotation is not in docs/guarantees.md.

An excuse is marked by a comment of this form, which may go on over several lines:

    // Excuse: "A power failure can lose an edit that is not committed yet"
"""
import re
import sys
from pathlib import Path

WORDS_MIN = 5


def plain(text: str) -> str:
    """The text without links, emphasis, comment marks and line breaks."""
    text = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", text)
    return " ".join(re.sub(r"^\s*///?|\*", "", text, flags=re.MULTILINE).split())


def main() -> int:
    top = Path(__file__).resolve().parents[3]
    promises = plain((top / "docs/guarantees.md").read_text())
    excuses = wrong = 0
    for source in sorted((top / "sim").rglob("*.[hic]pp")):
        for found in re.finditer(r'Excuse: *(?:"([^"]*)")?', source.read_text()):
            excuses += 1
            quotation = plain(found[1] or "")
            if len(quotation.split()) < WORDS_MIN or quotation not in promises:
                wrong += 1
                print(f'FAIL {source.relative_to(top)}: docs/guarantees.md does not say "{quotation}"')
    print(f"{excuses - wrong} of {excuses} excuses quote docs/guarantees.md")
    return 1 if wrong or not excuses else 0


if __name__ == "__main__":
    sys.exit(main())
