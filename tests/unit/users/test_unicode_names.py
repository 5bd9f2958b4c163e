"""Names, emoji names and links work in every script."""

import json

import pytest

from hearth.core.bots.commands.forms import _is_valid_slash_name  # pyright: ignore[reportPrivateUsage]
from hearth.core.guilds import display_names
from hearth.core.messages.files.filenames import display_filename, download_name
from hearth.core.messages.previews.links import find_preview_links
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.text.emoji import normalize_emoji
from hearth.core.text.shortcodes import emoji_for_shortcode, replace_shortcodes
from hearth.core.text.words import VARIANTS, fold
from hearth.core.users import usernames
from tests.support.javascript import map_in_node
from tests.support.paths import ROOT
from tests.support.unit.automod import SENTENCES

WORDS = ["می\u200cروم", "ශ්\u200dරී", "தமிழ்", "বাংলা", "မြန်မာ", "ខ្មែរ", "ދިވެހި", "ọkọ̀", "회의"]


@pytest.mark.parametrize("name", [*WORDS, "👩‍🚀", "a\U0001fae8"])
def test_a_name_is_accepted_and_kept(name: str) -> None:
    assert display_names.name_problem(name, 1, 32) is None
    assert usernames.bot_name_problem(usernames.normalize_username(name)) is None
    assert (
        display_names.text_channel_name(name)
        == display_filename(name)
        == truncate_line(name)
        == name
    )
    assert _is_valid_slash_name(name) == (name in WORDS)


def test_joiners_do_not_disguise_a_reserved_name() -> None:
    assert usernames.bot_name_problem("ad\u200dmin")
    assert usernames.bot_name_problem("\u200d\u200d")


def test_a_turkish_channel_name_gets_no_second_dot() -> None:
    assert display_names.text_channel_name("İzmir") == "izmir"


def test_a_long_file_name_ends_with_a_whole_syllable() -> None:
    assert download_name("a.txt", "कि" * 99 + ".txt") == "कि" * 32 + ".txt"


def test_a_link_needs_no_space_before_it_in_chinese() -> None:
    assert find_preview_links("请看https://例子.test/猫。") == ["https://例子.test/猫"]


def test_the_client_folds_text_alike() -> None:
    texts = [*WORDS, *SENTENCES, *VARIANTS, "STRAẞE ΟΔΟΣ İŞ ｶﾞ ज़ १९"]
    assert map_in_node("client.fold", texts, "text/words.ts") == [*map(fold, texts)]


def test_the_server_knows_the_clients_emoji_names() -> None:
    table = ROOT / "hearth/web/src/core/messages/emoji/data.json"
    for group in json.loads(table.read_text()).values():
        for emoji, *called in (line.partition("|")[0].split() for line in group):
            assert not normalize_emoji(emoji) or all(map(emoji_for_shortcode, called)), called
    assert replace_shortcodes(":x::x: fe:ab:01 std::x::y") == "❌❌ fe:ab:01 std::x::y"
