"""Automod leaves ordinary text alone in every language, and sees through markup."""

# ruff: noqa: RUF001 - look-alike letters are the subject

import pytest

from hearth.core.moderation.automod.spam import SpamDetector
from hearth.core.moderation.automod.word_boundaries import is_word_boundary, is_word_character
from tests.support.javascript import map_in_node
from tests.support.unit.automod import SENTENCES, find, post

ID = "900000004200000000"


@pytest.mark.parametrize(
    ("keyword", "caught", "free"),
    [
        ("कम", ["बहुत कम है", "कम।"], ["कमाल है", "कमी", "निकम"]),
        ("sik", ["SİK"], ["sık sık gelirim", "Sık"]),
        ("piç", ["PİÇ", "pic\u0327", "piç'in"], ["pic"]),
        ("sık", ["SIK"], ["sik", "SİK"]),
        (
            "bot",
            ["bоt", "a ВОТ here", "❤️bot", "bot™"],
            ["Вот это да", "ВОТ", "Вот link", "ВОТ это link"],
        ),
        ("sex", ["ѕех"], ["Es\u00adsex"]),
        ("сор", ["cор"], ["cop…", "cop и bоt"]),
        ("дурак", ["ду\u0301рак", "дyрaк", "ДУРАК"], ["дураки"]),
        ("ясо", ["'ясо'"], ["м’ясо"]),
        ("κακός", ["ΚΑΚΟΣ", "κακός"], ["κακόστομος"]),
        ("maße", ["MASSE"], ["Masse"]),
        ("ass", ["🇦🇸🇸"], ["ich aß", "Ass\u00adistent", "**Ass**istant"]),
        ("paki", [], ["🇵🇦🇰🇮"]),
        ("cafe", [], ["cafe\u0301"]),
        ("ọkọ", ["ỌKỌ"], ["ọkọ\u0300"]),
        ("don", ["Don's"], ["don't", "don’t"]),
        ("كلب", ["كَلْب", "كـــلب", "کلب"], ["كَلْبَة"]),
        ("احمق", ["يا أحمق"], []),
        ("إرهابي", ["ارهابي"], []),
        ("козел", ["ну ты козёл", "КОЗЁЛ"], []),
        ("козёл", ["козел"], []),
        ("мой", [], ["мои"]),
        ("خور", [], ["آب\u200cخور"]),
        ("כלב", ["כֶּלֶב"], ["כלבים"]),
        ("笨蛋", ["你是笨蛋吗"], ["笨，蛋"]),
        ("京都", ["明日は京都に行く", "我在京都"], ["東京都に住む", "北京都是人"]),
        ("口交", ["口交！"], ["路口交通", "进出口交易"]),
        ("王八蛋", ["一帮王八蛋跑了"], []),
        ("操", ["操！"], ["操作系统", "体操"]),
        ("バカ", ["お前はバカだ", "ﾊﾞｶ"], ["バカンス"]),
        ("ばか", ["ばか！"], ["食べてばかり"]),
        ("死ね", ["お前は死ね"], ["死ねない"]),
        ("ควาย", ["ไอ้ควายโง่"], []),
        ("หี", [], ["หีบเพลง"]),
        ("바보", ["이 바보야", "바보들은", "바보ㅋㅋ"], ["바보온달"]),
        ("시발", [], ["시발점"]),
        ("nitro", ["免费nitro领取", "nitro를"], []),
        ("🖕", ["you🖕🏽", ":middle_finger:", "a🖕b"], []),
        ("420", ["420."], ["1,420", "420.5"]),
        ("*420*", ["a4200"], [f"<@{ID}>", f"<:a:{ID}>", "<t:1800004200>"]),
        (f"*{ID}*", [f"<@{ID}>"], []),
        ("*||*", ["||a||"], []),
        ("*\u200b*", ["a\u200bb"], ["ab"]),
        ("free nitro", ["free  nitro", "free\u00a0**nitro**", "> free\n> nitro"], []),
        (
            "*evil.test*",
            ["[a](https://evil.test)", "https://%65vil.test", "[a](http://evil。test)"],
            [],
        ),
        ("*bücher.test*", ["https://xn--bcher-kva.test"], []),
        (
            "turnip",
            ["\u202epinrut", "t\u0316u\u0301\u0353rnip", "tur\x01nip", "a||turnip||"],
            ["tur*nip", "tur_nip"],
        ),
    ],
)
def test_keywords(keyword: str, caught: list[str], free: list[str]) -> None:
    assert [text for text in [*caught, *free] if find(text, keywords=(keyword,))] == caught


@pytest.mark.parametrize("word", ["turnip", "репа", "शलजम", "순무국"])
def test_no_markup_hides_a_word(word: str) -> None:
    marks = ["*", "**", "***", "__", "~~", "||", "`", "``"]
    for form in [*(f"{mark}{{}}{mark}" for mark in marks), "[{}](<https://a.test>)"]:
        for inner in (form.format(word[1]), word[1] + form.format("\u200b")):
            text = word[0] + inner + word[2:]
            assert find(text, keywords=(word,)), text
            assert find(text, patterns=(rf"\b{word}\b",)), text


@pytest.mark.parametrize(
    ("pattern", "caught", "free"),
    [
        (r"[0-9]{10}", "555**0100**123", f"<@{ID}> " * 60),
        (r"(?m)^#{1,3} ", "# Big", "<#1> a"),
        (r"\[.+\]\(.+\)", "[a](https://a.test)", "https://a.test"),
        (r"<a?:\w+:\d+>", "<:a:1>", ":a:"),
        (r"\bcat\b", "c*at*", "**cat**alog"),
    ],
)
def test_patterns_see_markup_only_if_they_name_it(pattern: str, caught: str, free: str) -> None:
    assert find(caught, patterns=(pattern,))
    assert not find(free, patterns=(pattern,))


def test_presets_leave_other_languages_alone() -> None:
    harmless = (
        "Je suis en retard, des retards. Paki abot. Saluda a Kike. Treba ga spasti. Daun pakis"
    )
    assert not find(f"{harmless}. Spic and span. Ас, РАКІ", presets=(1, 2, 3))
    assert find("you **retard**", presets=(3,))


def test_spam_is_judged_as_it_is_displayed() -> None:
    recent = SpamDetector()
    texts = ["buy now", "**buy** now", "b*uy* now", "buy  now", "buy `now`"]
    assert [recent.check_spam(post(text)) for text in texts][-1] == ("repeated",)
    assert not any(recent.check_spam(post(f"Welcome <@{number}>")) for number in range(6))
    assert not recent.check_mentions(post("```<@1> <@2> <@3>```"), 2, raids=False)


def test_words_end_where_icu_ends_them() -> None:
    function = """(t) => [...new Intl.Segmenter("en", {granularity: "word"}).segment(t)]
        .filter((s) => s.isWordLike).map((s) => [s.index, s.index + s.segment.length])"""
    for text, spans in zip(SENTENCES, map_in_node(function, SENTENCES), strict=True):
        letters = [at for at, item in enumerate(text) if is_word_character(item)]
        starts = [at for at in letters if is_word_boundary(text, at, text[at], end=False)]
        ends = [at + 1 for at in letters if is_word_boundary(text, at + 1, text[at], end=True)]
        assert [[*span] for span in zip(starts, ends, strict=True)] == spans, text
