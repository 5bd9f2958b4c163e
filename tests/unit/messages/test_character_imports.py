"""Reading the exports of PluralKit and Tupperbox."""

import json
import random
from collections.abc import Sequence
from itertools import count
from typing import Any

import msgspec
import pytest

from hearth.core.errors import ApiError
from hearth.core.messages import character_imports
from hearth.core.messages.character_imports import CharacterImport, read_entries
from hearth.core.messages.characters import Character, CharacterTag

NOW = 0x70000000
ATTACHMENT = "https://cdn.discordapp.com/attachments/1/2/a.png"

MEMBER: dict[str, Any] = {
    "id": "abcde",
    "uuid": "0d5f",
    "name": "private name",
    "display_name": "Mira",
    "pronouns": "private",
    "description": "private",
    "avatar_url": "https://images.example/card.png",
    "webhook_avatar_url": "https://images.example/small.png",
    "keep_proxy": False,
    "proxy_tags": [{"prefix": "m: ", "suffix": None}, {"prefix": None, "suffix": " -m"}],
    "privacy": {"name_privacy": "private", "avatar_privacy": "public"},
}
TUPPER: dict[str, Any] = {
    "id": 77,
    "name": "Tor",
    "nick": None,
    "brackets": ["[", "]", "t:", ""],
    "avatar_url": None,
    "show_brackets": False,
    "group_id": None,
}
_ids = count(1)


def run(export: dict[str, Any] | str, existing: Sequence[Character] = ()) -> CharacterImport:
    result = CharacterImport(1, existing, _ids.__next__, NOW)
    text = export if isinstance(export, str) else json.dumps(export)
    for position, entry in enumerate(read_entries(text), 1):
        result.add(entry, position)
    return result


def reasons(result: CharacterImport) -> list[str]:
    return [skip.reason for skip in result.report.skipped]


def test_pluralkit_gives_only_what_its_messages_show() -> None:
    result = run({"version": 2, "members": [MEMBER], "switches": [], "groups": []})
    (mira,) = result.new
    assert (mira.name, mira.tags) == ("Mira", (CharacterTag("m: "), CharacterTag("", " -m")))
    assert [each.url for each in result.report.avatars] == [MEMBER["webhook_avatar_url"]]
    assert "private" not in repr((result.new, result.report))


def test_tupperbox_alternates_prefixes_and_suffixes() -> None:
    (tor,) = run("\ufeff" + json.dumps({"tuppers": [TUPPER], "groups": []}, indent=2)).new
    assert (tor.name, tor.tags) == ("Tor", (CharacterTag("[", "]"), CharacterTag("t:")))


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"privacy": {"avatar_privacy": "private"}}, "avatar_private"),
        ({"privacy": None, "avatar_privacy": "private"}, "avatar_private"),
        ({"webhook_avatar_url": ATTACHMENT}, "avatar_expired"),
        ({"webhook_avatar_url": f"{ATTACHMENT}?ex={NOW - 1:x}&hm=a"}, "avatar_expired"),
        ({"webhook_avatar_url": f"{ATTACHMENT}?ex={NOW + 1:x}&hm=a"}, None),
    ],
)
def test_an_avatar_is_offered_or_reported(change: dict[str, Any], reason: str | None) -> None:
    result = run({"members": [MEMBER | change]})
    assert reasons(result) == ([reason] if reason else [])
    assert len(result.report.avatars) == (reason is None)


def test_bad_values_cost_only_themselves() -> None:
    """PluralKit issue 355: one long tag or invalid color made a whole import fail."""
    long_tag = [{"prefix": "x" * 101}, {"prefix": " "}, {"prefix": "m: "}]
    members = [
        MEMBER | {"color": "not hex", "proxy_tags": long_tag, "keep_proxy": True},
        {"name": None},
        {"name": "Sys.tem"},
        {"name": "\u202eClyde" + "e" * 90, "proxy_tags": [{"prefix": "m: "}]},
    ]
    result = run({"members": members})
    assert [each.name for each in result.new] == ["Mira", "Clyde" + "e" * 75]
    expected = ["tag_invalid", "tags_not_kept", "entry_invalid", "name_invalid", "tag_taken"]
    assert reasons(result) == expected


def test_tags_are_kept_exactly() -> None:
    """PluralKit issue 745: one and two sparkles, with variation selectors, were confused."""
    one, two = "✨\ufe0f", "✨\ufe0f✨\ufe0f"
    result = run({"tuppers": [{"name": tag, "brackets": [tag]} for tag in (one, two)]})
    assert [each.tags for each in result.new] == [(CharacterTag(one),), (CharacterTag(two),)]


def test_another_import_doubles_nothing() -> None:
    namesake = {"uuid": "other", "name": "Mira"}
    first = run({"members": [MEMBER, namesake]}).new
    assert len(first) == 2
    again = run({"members": [MEMBER | {"display_name": "Renamed"}, namesake]}, first)
    assert (again.new, again.report.existing) == ([], 2)
    assert [each.character_id for each in again.report.avatars] == [str(first[0].id)]
    assert run({"tuppers": [{"id": 5, "name": "Mira", "brackets": ["m: ", ""]}]}, first).new == []


def test_characters_beyond_the_limit_are_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(character_imports, "MAX_CHARACTERS", 2)
    result = run({"tuppers": [TUPPER, {"name": "Late"}]}, run({"members": [MEMBER]}).new)
    assert (len(result.new), reasons(result)) == (1, ["too_many"])


@pytest.mark.parametrize(
    "text",
    ["", "[]", "{}", '{"members": [', '{"members": 1}', '{"a":' + "[" * 100_000],
    ids=range(6),
)
def test_another_file_is_rejected(text: str) -> None:
    with pytest.raises(ApiError):
        read_entries(text)


@pytest.mark.parametrize("seed", range(20))
def test_any_entry_is_imported_or_reported(seed: int) -> None:
    rng = random.Random(seed)
    values = [None, 1, 1.5, True, "", "\0", "\ud800", "a" * 200, [], [None], ["a"], [{}], {"a": 1}]
    keys = [*MEMBER, *TUPPER]
    entries = [
        rng.choice((MEMBER, TUPPER)) | {key: rng.choice(values) for key in rng.sample(keys, 2)}
        for _ in range(50)
    ]
    result = run({"members": entries})
    dropped = [reason for reason in reasons(result) if reason in ("entry_invalid", "name_invalid")]
    assert result.report.created + result.report.existing + len(dropped) == 50
    assert not any("\0" in (each.source or "") for each in result.new)
    msgspec.json.encode((result.new, result.report))
    assert run({"members": entries}, result.new).new == []
