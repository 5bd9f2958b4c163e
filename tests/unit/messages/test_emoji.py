"""Unicode emojis and their canonical spelling."""

import pytest

from hearth.core.text.emoji import CUSTOM_EMOJI_PATTERN, normalize_emoji

WHOLE = [
    "👍",
    "👍🏽",
    "❤️",
    "☺️",
    "©️",
    "™️",
    "1️⃣",
    "#️⃣",
    "*️⃣",
    "🇩🇪",
    "🇺🇳",
    "🇩",
    "🏽",
    "🏴",
    "👩\u200d👩\u200d👧\u200d👦",
    "👩🏽\u200d❤️\u200d💋\u200d👨🏿",
    "🧑🏻\u200d🤝\u200d🧑🏿",
    "🏳️\u200d🌈",
    "🏴\u200d☠️",
    "👁️\u200d🗨️",
    "⛓️\u200d💥",
    "⛹🏻\u200d♂️",
    "🏃\u200d♀️\u200d➡️",
    "🫱🏻\u200d🫲🏿",
]
PIECES = {"👩‍👩", "👍👍", "🇽🇽", "🇩🇪🇩🇪", "👍\u200d", "\u200d", "\ufe0f", "1\ufe0f", "\u20e3", "❤🏽"}
TEXTS = {"", " ", "a", "hi", "1", "#", "thumbsup", ":thumbsup:", "é", "日", "\0", "x" * 500}


@pytest.mark.parametrize(
    "text", [*WHOLE, "🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f"]
)
def test_canonical_emojis_stay_unchanged(text: str):
    assert normalize_emoji(text) == text


@pytest.mark.parametrize("text", WHOLE)
def test_variation_selectors_are_added_if_missing(text: str):
    assert normalize_emoji(text.replace("\ufe0f", "")) == text


@pytest.mark.parametrize("text", sorted(PIECES | TEXTS))
def test_other_texts_are_rejected(text: str):
    assert normalize_emoji(text) is None


def test_only_existing_tag_flags_are_accepted():
    black, end = "🏴", "\U000e007f"
    assert normalize_emoji(f"{black}\U000e0067{end}") is None
    assert normalize_emoji(f"{black}{end}") is None
    assert (
        normalize_emoji(f"{black}\U000e0067\U000e0062\U000e0065\U000e006e\U000e0067{end}")
        is not None
    )
    assert normalize_emoji("🏴gbeng" + end) is None


@pytest.mark.parametrize(
    ("text", "id"),
    [("name:12", "12"), ("a:name:12", "12"), (":name:12", "12"), (":12", "12"), ("name:", None),
     ("12", None), ("name:1x", None), ("a:b:c:12", None), (f"name:{10**20}", None)],
)  # fmt: skip
def test_custom_emojis_are_identified_by_id(text: str, id: str | None):
    found = CUSTOM_EMOJI_PATTERN.fullmatch(text)
    assert (found and found[1]) == id
