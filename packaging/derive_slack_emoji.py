"""Write hearth/core/text/emoji_names.py: the emoji behind Slack's short names.

The source is the npm package emojibase-data, unpacked into a folder. Run the script with the oldest
Python that Hearth supports, because names that its Unicode tables know are left out:

    .venv/bin/python packaging/derive_slack_emoji.py FOLDER
"""

import json
import sys
import textwrap
from pathlib import Path

from hearth.core.text.emoji import normalize_emoji
from hearth.core.text.shortcodes import derive_emoji

TARGET = Path(__file__).resolve().parent.parent / "hearth/core/text/emoji_names.py"
CLIENT_EMOJI_FILE = TARGET.parents[2] / "web/src/core/messages/emoji/data.json"
"""The names that the web client displays as emoji. Those that Slack lacks are added."""

HEADER = '''"""Names of emoji that no rule gives, each with its hexadecimal code points.

packaging/derive_slack_emoji.py derives them from emojibase-data (MIT License).
"""

NAMES = """
'''


def main(folder: Path) -> None:
    """Write the table."""
    pairs: list[str] = []
    for codes, names in json.loads((folder / "en/shortcodes/iamcal.json").read_text()).items():
        points = [each.lower() for each in codes.split("-") if each != "FE0F"]
        emoji = normalize_emoji("".join(chr(int(point, 16)) for point in points))
        named = [names] if isinstance(names, str) else names
        pairs += (f"{n}={'+'.join(points)}" for n in named if emoji and derive_emoji(n) != emoji)
    taken = {pair.partition("=")[0] for pair in pairs}
    for group in json.loads(CLIENT_EMOJI_FILE.read_text()).values():
        for line in group:
            emoji, *named = line.partition("|")[0].split()
            codes = "+".join(f"{ord(each):x}" for each in emoji if each != "\ufe0f")
            pairs += (
                f"{n}={codes}"
                for n in named
                if normalize_emoji(emoji) and not (n in taken or derive_emoji(n))
            )
    lines = textwrap.wrap(" ".join(sorted(pairs)), 100, break_on_hyphens=False)
    TARGET.write_text(HEADER + "\n".join(lines) + '\n"""\n')


if __name__ == "__main__":
    main(Path(sys.argv[1]))
