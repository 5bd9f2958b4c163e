"""Write the client's emoji tables: groups and Discord's short names, and keywords by language.

The source is the npm package emojibase-data, unpacked into a folder. Run the script when the server
learns new emoji (hearth/core/text/emoji.py) or a new language:

    .venv/bin/python packaging/derive_emoji.py FOLDER
"""

import json
import sys
from pathlib import Path
from typing import Any

from hearth.core.text.emoji import normalize_emoji

TARGET = Path(__file__).resolve().parent.parent / "hearth/web/src/core/messages/emoji/data.json"
CATALOGS = TARGET.parents[3] / "i18n/languages"

GROUPS = {
    "smileys": 0,
    "people": 1,
    "nature": 3,
    "food": 4,
    "activities": 6,
    "places": 5,
    "objects": 7,
    "symbols": 8,
    "flags": 9,
}
"""The picker's groups in their order, with the numbers that emojibase gives them."""


STOP_WORDS = {"of", "the", "with", "and", "a", "in", "on"}


def main() -> int:
    """Write the tables; return the exit status."""
    if len(sys.argv) != 2:
        print(__doc__)
        return 2
    english = Path(sys.argv[1]) / "en"
    names: dict[str, Any] = json.loads((english / "shortcodes/joypixels.json").read_text())
    listed: list[dict[str, Any]] = json.loads((english / "compact.json").read_text())
    listed.sort(key=lambda each: each.get("order", 0))
    table: dict[str, list[str]] = {}
    for group, number in GROUPS.items():
        table[group] = [
            line
            for each in listed
            if each.get("group") == number
            and (line := _format_entry(each, names.get(each["hexcode"])))
        ]
    text = json.dumps(table, ensure_ascii=False, indent=1)
    TARGET.write_text(text + "\n")
    known = {line.split()[0] for lines in table.values() for line in lines}
    for catalog in CATALOGS.glob("*.json"):
        source = english.with_name(catalog.stem.split("-")[0])
        if source != english and source.exists():
            text = json.dumps(_read_keywords(source, known), ensure_ascii=False, indent=1)
            (TARGET.parent / "keywords" / catalog.name).write_text(text + "\n")
    return 0


def _read_keywords(source: Path, known: set[str]) -> dict[str, str]:
    """Return "label|word word" for each known emoji, in one language."""
    keywords: dict[str, str] = {}
    for emoji in json.loads((source / "compact.json").read_text()):
        if (text := normalize_emoji(emoji["unicode"])) and text in known:
            label = emoji["label"].lower().replace(":", "").split()
            words = set(" ".join(emoji.get("tags", [])).split()) - set(label)
            keywords[text] = f"{' '.join(label)}|{' '.join(sorted(words))}"
    return keywords


def _format_entry(emoji: dict[str, Any], names: str | list[str] | None) -> str | None:
    """Return "emoji name name|word word", or None if the server does not know the emoji."""
    text = normalize_emoji(emoji["unicode"])
    if text is None or not names:
        return None
    called = [names] if isinstance(names, str) else names
    # Flags also go by their bare country code, which can appear between colons in a time.
    called = [name for name in called if len(name) > 2 or emoji["group"] != GROUPS["flags"]]
    tags: list[str] = emoji.get("tags", [])
    words = {word for tag in tags for word in tag.split()}
    words |= set(emoji["label"].lower().replace(":", "").split())
    words -= STOP_WORDS | {word for name in called for word in name.split("_")}
    return f"{text} {' '.join(called)}|{' '.join(sorted(words))}"


if __name__ == "__main__":
    sys.exit(main())
