"""The keyword matcher agrees with a plain reference, and its steps have a bound."""

import random
import re

import pytest

from hearth.core.moderation.automod.budget import (
    MAX_INLINE_STEPS,
    MAX_MESSAGE_LENGTH,
    OCCURRENCE_STEPS,
    Budget,
    BudgetExceededError,
)
from hearth.core.moderation.automod.keywords import KEYWORD_BATCH_BYTES, KeywordMatcher
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.automod.patterns import count_positions
from hearth.core.moderation.automod.submission import Submission


def matcher_of(**settings):
    rule = AutomodRule(
        id=1, guild_id=2, creator_id=3, editor_id=3, name="r", trigger_type=1, **settings
    )
    return KeywordMatcher(rule)


def occurrences(entry, text):
    """Return every span of an entry, with the standard library's lookarounds."""
    before = "" if entry.startswith("*") else r"\b"
    after = "" if entry.endswith("*") else r"\b"
    pattern = f"(?=({before}{entry.strip('*')}{after}))"
    return [match.span(1) for match in re.finditer(pattern, text, re.IGNORECASE)]


def is_caught(keywords, allow_list, text):
    allowed = [span for entry in allow_list for span in occurrences(entry, text)]
    found = (span for entry in keywords for span in occurrences(entry, text))
    return any(not any(a <= start and end <= b for a, b in allowed) for start, end in found)


@pytest.mark.parametrize("seed", range(10))
def test_the_matcher_agrees_with_the_reference_within_its_bound(seed):
    rng = random.Random(seed)

    def word(longest):
        return "".join(rng.choices("abAB", k=rng.randint(1, longest)))

    def entry():
        return rng.choice(["", "*"]) + word(6) + rng.choice(["", "*"])

    verdicts = set()
    for _ in range(40):
        keywords = tuple(entry() for _ in range(rng.randint(1, 4)))
        allow_list = tuple(entry() for _ in range(rng.randint(0, 6)))
        text = " ".join(word(9) for _ in range(rng.randint(1, 4)))
        # Each distinct entry is checked at most once wherever its letters occur.
        entries = [*{*map(str.lower, keywords)}, *{*map(str.lower, allow_list)}]
        visits = sum(len(occurrences(f"*{each.strip('*')}*", text)) for each in entries)
        budget = Budget(len(text) + visits * OCCURRENCE_STEPS)
        matcher = matcher_of(keywords=keywords, allow_list=allow_list)
        verdict = matcher.find(Submission.from_texts(text), budget) is not None
        assert verdict == is_caught(keywords, allow_list, text), (keywords, allow_list, text)
        verdicts.add(verdict)
    assert verdicts == {True, False}


@pytest.mark.parametrize(
    "settings",
    [
        {"keywords": ("aaaa",)},
        {"keywords": ("*a*",), "allow_list": ("*aa*",)},
        {"patterns": ("a.{490}c",)},
        {"patterns": ("a.*z|a",), "allow_list": ("*aaaaaaaaaaaaaaaaaaaa*",)},
    ],
)
def test_long_work_stops_at_the_budget(settings):
    with pytest.raises(BudgetExceededError):
        matcher_of(**settings).find(Submission.from_texts("a" * 4000), Budget(MAX_INLINE_STEPS))


@pytest.mark.parametrize(
    ("pattern", "positions"),
    [("abc", 3), ("a|bc+", 3), ("[a-z(]{5}", 5), ("x(ab|c){2,10}", 31), ("(a{3}b){4}", 16)],
)
def test_positions_count_repetitions_written_out(pattern, positions):
    assert count_positions(pattern) == positions


def test_drawn_out_spellings_of_a_word_are_not_costly():
    matcher = matcher_of(keywords=tuple("nope" + "e" * count for count in range(50)))
    assert matcher.find_costly_keyword(allowed=False) is None


def test_the_largest_rule_finishes_a_long_message_with_markup():
    matcher = matcher_of(patterns=tuple(f"{letter}#.{{298}}" for letter in "abcdefghij"))
    sentence = "The **café** opens at 5… :tada: and has ||free cake|| for all. "
    text = (sentence * MAX_MESSAGE_LENGTH)[:MAX_MESSAGE_LENGTH]
    assert not matcher.has_costly_patterns
    assert matcher.find(Submission.from_texts(text)) is None


def test_long_keywords_are_compiled_in_several_sets_and_all_match():
    rng = random.Random(1)
    keywords = tuple("".join(rng.choices("abcdef", k=60)) for _ in range(1000))
    matcher = matcher_of(keywords=keywords)
    for keyword in keywords[::37]:
        assert matcher.find(Submission.from_texts(f"say {keyword}")).keyword == keyword
    budget = Budget(1000)
    assert matcher.find(Submission.from_texts("x" * 100), budget) is None
    assert 1000 - budget.steps == 100 * (60_000 // KEYWORD_BATCH_BYTES + 1)  # A pass for each.
