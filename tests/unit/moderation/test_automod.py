"""Automod's matching: keywords, patterns, look-alike letters, spam and mentions."""

# ruff: noqa: RUF001 - look-alike letters are the subject

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hearth.core.ids import first_id
from hearth.core.moderation.automod.keywords import AutomodMatch
from hearth.core.moderation.automod.patterns import PatternError, compile_pattern
from hearth.core.moderation.automod.spam import (
    MAX_TRACKED_MESSAGES,
    WINDOW_MS,
    AutomodPost,
    SpamDetector,
)
from tests.support.unit.automod import NOW_MS, find, post


@pytest.mark.parametrize(
    ("keyword", "caught", "free"),
    [
        ("cat", ["Cat", "a cat!", "**cat**", "_cat_", "catalog cat"], ["cats", "écat", "c a t"]),
        ("C++", ["I like c++."], ["plan c", "C#"]),
        ("C#", ["C# is fine"], ["plan c", "C++"]),
        (".NET", ["on .net"], ["net income"]),
        ("cat*", ["cat", "CATalog"], ["bobcat"]),
        ("*cat", ["cat", "bobcat."], ["bobcats"]),
        ("*cat*", ["location"], ["cart"]),
        ("the mat", ["on THE MAT"], ["bathe mat"]),
        ("a.c+", ["a.c+"], ["abcc"]),
        ("schon", ["SCHON"], ["schön"]),
        ("сор", ["СОР", "cор"], ["cop"]),
        ("*猫*", ["子猫です"], ["犬"]),
    ],
)
def test_keywords_match_words_and_wildcards(
    keyword: str, caught: list[str], free: list[str]
) -> None:
    assert [text for text in [*caught, *free] if find(text, keywords=(keyword,))] == caught


def test_keywords_match_technical_markup_as_it_is_shown() -> None:
    caught = [
        "|a|b|\n|-|-|\n|c**a**t|d|",
        "- [x] cat",
        "$`c a{}t`$",
        r"$`\text{my c}\!\mathrm {at}`$",
        "```math\n{c}{a}{t}\n```",
    ]
    free = ["|a|b|\n|-|-|\n|c|at|", r"$`c \cdot a t`$", r"$`\text{c at}`$", "$`x`$ `c a t`"]
    assert [text for text in caught + free if find(text, keywords=("cat",))] == caught


@pytest.mark.parametrize(
    "text", ["саt", "САТ", "ｃａｔ", "𝐜𝐚𝐭", "c\u200ba\xadt", "c̶a̶t̶", "ᴄᴀᴛ", "🅲🅰🆃", "ⓒⓐⓣ"]
)
def test_disguised_letters_are_folded(text: str) -> None:
    for settings_ in ({"keywords": ("cat",)}, {"patterns": (r"\bc[a]t\b",)}):
        match = find(f"my {text} here", **settings_)
        assert match is not None
        assert match.folded


def test_a_match_names_the_entry_and_the_text_as_it_was_written() -> None:
    assert find("Ä CAT", keywords=("dog", "cat*")) == AutomodMatch(keyword="cat*", content="CAT")
    assert find("ö Dog!", patterns=(r"\bd.g\b",)) == AutomodMatch(keyword=r"\bd.g\b", content="Dog")


def test_allowed_words_excuse_only_their_own_place() -> None:
    for entry in ({"keywords": ("*cat*",)}, {"patterns": ("cat",)}):
        rule = {**entry, "allow_list": ("location*",)}
        assert find("Locations", **rule) is None
        assert find("location of the cat", **rule) is not None
        assert find("location " * 60 + "cat", **rule) is not None


def test_presets_leave_harmless_words_alone() -> None:
    assert find("Scunthorpe class assignment, spicy shiitake", presets=(1, 2, 3)) is None
    assert find("so ein Arschloch", presets=(1,)) is not None
    assert find("so ein Arschloch", presets=(2, 3)) is None


@pytest.mark.parametrize(
    ("pattern", "caught", "free"),
    [
        (r"\bпривет\b", "ну ПРИВЕТ!", "приветик"),
        (r"(?i)(\bdog|\bcat)s\b", "cats", "écats"),
        (r"^\w+$", "größe", "a b"),
        (r"\d{3}", "١٢٣", "12"),
        (r"a\b.*\bb", "a - b", "ab"),
        (r"a\b\$", "a$", "a $"),
        (r"\u{e4}\u00f6", "äö", "ao"),
        (r"[]()*]x", "*x", "ax"),
        (r"(?-i)CAT", "CAT", "cat"),
        (r"^(a+)+$", "a" * 2000, "a" * 2000 + "!"),
    ],
)
def test_patterns_know_all_scripts(pattern: str, caught: str, free: str) -> None:
    assert find(caught, patterns=(pattern,)) is not None
    assert find(free, patterns=(pattern,)) is None


@pytest.mark.parametrize(
    ("pattern", "place", "reason"),
    [
        ("ab(?=c)", 3, "lookahead"),
        ("(?<!a)b", 1, "lookbehind"),
        (r"(a)\1", 4, "backreferences"),
        ("[a-z&&[^aeiou]]", 5, "&& in a class"),
        ("[a[b]]", 3, "a class inside a class"),
        ("a(?x)b", 2, "flags"),
        ("a(b(c)", 2, "never closed"),
        ("ab)", 3, "closes nothing"),
        ("a[bc", 2, "never closed"),
        ("a{1001}", 2, "counts"),
        ("(a{30}){30}", 8, "counts"),
        ("a*|*b", 4, "no argument"),
        (r"\w[z-a]", 4, "invalid character class range"),
        (r"ab\p{Nope}", 3, "invalid character class range"),
        (r"да\b.", 3, "outside ASCII"),
        (r"\w{400}", 1, "too large"),
        ("ab\\", 3, "trailing"),
    ],
)
def test_a_pattern_is_rejected_with_place_and_reason(pattern: str, place: int, reason: str) -> None:
    with pytest.raises(PatternError, match=reason) as refused:
        compile_pattern(pattern)
    assert refused.value.position == place


@settings(max_examples=150, derandomize=True, deadline=None)
@given(st.text(r"ab\()[]{}?*+|^$,1-:<=&ubä", min_size=1, max_size=10))
def test_any_pattern_is_rejected_or_runs(pattern: str) -> None:
    try:
        compile_pattern(pattern)
    except PatternError as error:
        place = error.position
    else:
        place = 1
        find("ab ä 1", patterns=(pattern,), allow_list=("ab",))
    assert 1 <= place <= len(pattern)


def signs(recent: SpamDetector, one: AutomodPost) -> tuple[str, ...]:
    return recent.check_spam(one)


def test_repeated_texts_are_spam_for_half_a_minute() -> None:
    recent = SpamDetector()
    assert [signs(recent, post("hi")) for _ in range(5)] == [(), (), (), (), ("repeated",)]
    assert signs(recent, post("hi", author=2)) == ()
    assert signs(recent, post("hi", edit=True)) == ()
    assert signs(recent, post("hi", at_ms=WINDOW_MS)) == ()
    texts = ("buy my coins now", "BUY my coins now", "buy my соins now")
    found = [signs(recent, post(text, channel=i, at_ms=WINDOW_MS)) for i, text in enumerate(texts)]
    assert found == [(), (), ("many_channels",)]
    assert not any(signs(recent, post("good night", channel=i)) for i in range(4))


def test_texts_from_before_the_clock_was_set_back_are_forgotten() -> None:
    recent = SpamDetector()
    signs(recent, post("hi", at_ms=1000 * WINDOW_MS))
    assert not any(signs(recent, post("hi", at_ms=i * WINDOW_MS)) for i in range(5))


def test_weak_signs_of_spam_count_in_pairs() -> None:
    new = first_id(NOW_MS - 1000)
    assert signs(SpamDetector(), post("https://a.test", author=new)) == ()
    assert signs(SpamDetector(), post("https://a.test", invites_elsewhere=True)) == ()
    assert signs(SpamDetector(), post("@everyone https://a.test", author=new)) == (
        "new_link",
        "everyone",
    )


@pytest.mark.parametrize("address", ["/@heretic", " info@hereford.example", " info@here.example"])
def test_an_address_is_no_sign_of_spam(address: str) -> None:
    new = first_id(NOW_MS - 1000)
    assert not signs(SpamDetector(), post(f"https://a.test{address}", author=new))
    assert signs(SpamDetector(), post(f"https://a.test{address} @here快来", author=new))


def test_the_memory_of_recent_messages_is_limited() -> None:
    recent = SpamDetector()
    for text in ["hi"] * 4 + [str(number) for number in range(MAX_TRACKED_MESSAGES)]:
        signs(recent, post(text))
    assert signs(recent, post("hi")) == ()


def test_mentions_count_once_and_newcomers_count_together() -> None:
    recent, seven = SpamDetector(), " ".join(f"<@{number}>" for number in range(7))
    assert recent.check_mentions(post("<@1> <@!1> <@&2>"), 2, raids=False) == ()
    assert recent.check_mentions(post("<@1> <@3> <@&2>"), 2, raids=False) == ("mentions",)
    for joined_at_ms, last in ((0, ()), (NOW_MS, ("mention_raid",))):
        posts = [post(seven, author=number, joined_at_ms=joined_at_ms) for number in range(3)]
        assert [recent.check_mentions(post, 10, raids=True) for post in posts] == [(), (), last]
