"""Names, emoji names and links work in every script."""

import json

import pytest

from hearth.core import display_names, names
from hearth.core.emoji import spelled
from hearth.core.file_names import download_name, written_name
from hearth.core.letters import one_line
from hearth.core.links import links_of
from hearth.core.models.command_forms import _is_word  # pyright: ignore[reportPrivateUsage]
from hearth.core.text.shortcodes import emoji_named, with_emoji
from hearth.core.text.words import VARIANTS, fold
from tests.javascript import map_in_node
from tests.support.paths import ROOT
from tests.unit.test_automod_languages import SENTENCES

WORDS = ["می\u200cروم", "ශ්\u200dරී", "தமிழ்", "বাংলা", "မြန်မာ", "ខ្មែរ", "ދިވެހި", "ọkọ̀", "회의"]


@pytest.mark.parametrize("name", [*WORDS, "👩‍🚀", "a\U0001fae8"])
def test_a_name_is_accepted_and_kept(name: str) -> None:
    assert display_names.fault(name, 1, 32) is None
    assert names.bot_problem(names.normal(name)) is None
    assert display_names.text_channel_name(name) == written_name(name) == one_line(name) == name
    assert _is_word(name) == (name in WORDS)


def test_joiners_do_not_disguise_a_reserved_name() -> None:
    assert names.bot_problem("ad\u200dmin")
    assert names.bot_problem("\u200d\u200d")


def test_a_turkish_channel_name_gets_no_second_dot() -> None:
    assert display_names.text_channel_name("İzmir") == "izmir"


def test_a_long_file_name_ends_with_a_whole_syllable() -> None:
    assert download_name("a.txt", "कि" * 99 + ".txt") == "कि" * 32 + ".txt"


def test_a_link_needs_no_space_before_it_in_chinese() -> None:
    assert links_of("请看https://例子.test/猫。") == ["https://例子.test/猫"]


def test_the_client_folds_text_alike() -> None:
    texts = [*WORDS, *SENTENCES, *VARIANTS, "STRAẞE ΟΔΟΣ İŞ ｶﾞ ज़ १९"]
    assert map_in_node("client.fold", texts, "words.ts") == [*map(fold, texts)]


def test_the_server_knows_the_clients_emoji_names() -> None:
    table = ROOT / "hearth/web/src/core/emoji/data.json"
    for group in json.loads(table.read_text()).values():
        for emoji, *called in (line.partition("|")[0].split() for line in group):
            assert not spelled(emoji) or all(map(emoji_named, called)), called
    assert with_emoji(":x::x: fe:ab:01 std::x::y") == "❌❌ fe:ab:01 std::x::y"
