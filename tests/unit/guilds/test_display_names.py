"""Display names: cleaning, rejection of invisible names, and lowercase names of text channels."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.actions.all import MODULES
from hearth.core.errors import INVALID_FORM, ApiError
from hearth.core.guilds.channels import ChannelCreateForm
from hearth.core.guilds.display_names import clean_name, name_problem, text_channel_name
from hearth.core.guilds.forms import GuildCreate
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import _display_name_fields, decode  # pyright: ignore[reportPrivateUsage]

assert MODULES

NOT_SHOWN = {
    "add_group_dm_user", "create_guild_emoji", "update_guild_emoji", "create_guild_sticker",
    "update_guild_sticker", "create_application_emoji", "update_application_emoji",
    "create_application_command", "update_application_command",
    "create_guild_application_command", "update_guild_application_command",
}  # fmt: skip
"""Operations whose names follow different rules."""


def test_every_name_in_a_request_is_cleaned() -> None:
    found = 0
    for name, operation in OPERATIONS.items():
        fields = getattr(operation.body, "__struct_fields__", ())
        for field in {"name", "nick", "global_name"} & {*fields}:
            if not operation.path or name in NOT_SHOWN:
                continue
            found += 1
            assert field in {
                attribute for attribute, _, _ in _display_name_fields(operation.body)
            }, name
    assert found > 8


@pytest.mark.parametrize(
    ("written", "kept"),
    [
        ("  The   Den ", "The Den"),
        ("The\nDen", "The Den"),
        ("The\u00a0\u3000Den", "The Den"),
        ("👩\u200d🚀", "👩\u200d🚀"),
        ("\u0645\u06cc\u200c\u062e", "\u0645\u06cc\u200c\u062e"),
        ("ñ", "ñ"),
    ],
)
def test_valid_names_are_accepted(written: str, kept: str) -> None:
    assert clean_name(written) == kept
    assert name_problem(kept, 1, 100) is None


@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("", "BASE_TYPE_BAD_LENGTH"),
        ("a\x00b", "NAME_INVALID_CHARACTERS"),
        ("a\x7fb", "NAME_INVALID_CHARACTERS"),
        ("\u202eevil", "NAME_INVALID_CHARACTERS"),
        ("\u200b\u200b", "NAME_INVISIBLE"),
        ("\u3164", "NAME_INVISIBLE"),
        ("\u2800\u2800", "NAME_INVISIBLE"),
        ("\ufe0f", "NAME_INVISIBLE"),
    ],
)
def test_invisible_names_are_rejected(name: str, code: str) -> None:
    found = name_problem(clean_name(name), 1, 100)
    assert found is not None
    assert found[0] == code


@given(st.text())
def test_cleaning_twice_changes_nothing(name: str) -> None:
    once = clean_name(name)
    assert clean_name(once) == once
    assert once == once.strip()
    channel = text_channel_name(once)
    assert not any(item.isspace() for item in channel)
    assert text_channel_name(channel) == channel


@pytest.mark.parametrize(
    ("name", "kept"),
    [
        ("General Chat", "general-chat"),
        ("a - b", "a-b"),
        ("a--b", "a--b"),
        ("ÜBER Uns", "über-uns"),
        ("お知らせ 板", "お知らせ-板"),
        ("📣 News", "📣-news"),
    ],
)
def test_text_channel_names_are_lowercase(name: str, kept: str) -> None:
    assert text_channel_name(name) == kept


def wrong(form: Any, raw: bytes) -> Any:
    with pytest.raises(ApiError) as caught:
        decode(form, raw)
    assert caught.value.error is INVALID_FORM
    return caught.value.extra["errors"]


def test_names_in_nested_fields_are_cleaned_and_checked() -> None:
    assert decode(ChannelCreateForm, b'{"name": " a\\n b "}').name == "a b"
    # The limit applies to the cleaned name.
    long = b" " * 50 + b"a" * 100
    assert decode(ChannelCreateForm, b'{"name": "%b"}' % long).name == "a" * 100
    assert list(wrong(ChannelCreateForm, b'{"name": "%b"}' % (b"a" * 101))) == ["name"]
    raw = b'{"name": "The Den", "channels": [{"name": " a "}, {"name": "\\u200b"}]}'
    assert list(wrong(GuildCreate, raw)["channels"]) == ["1"]
    # The error lists all invalid fields, not only names.
    found = wrong(ChannelCreateForm, b'{"name": "\\u200b", "nsfw": "maybe"}')
    assert {*found} == {"name", "nsfw"}


def test_a_huge_name_is_refused_without_being_split():
    name = "a  " * 100_000
    assert clean_name(name) is name
    assert name_problem(name, 1, 100)
