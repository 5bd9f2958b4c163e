"""The notation of dice, and their results."""

# ruff: noqa: RUF001
import random
import re
from collections import Counter
from itertools import product

import pytest

from hearth.core.errors import ApiError
from hearth.core.messages import dice
from hearth.core.messages.dice import parse_roll, roll_content, roll_dice, roll_object
from hearth.core.messages.limits import BOT_MESSAGE_LENGTH


def read(text: str) -> tuple[str, str]:
    """Return a roll's standard spelling, and its label."""
    terms, label = parse_roll(text)
    signed = (("-" if term.sign < 0 else "+") + term.notation for term in terms)
    return "".join(signed).removeprefix("+"), label


def content(text: str, *faces: int) -> str:
    terms, label = parse_roll(text)
    remaining = iter(faces)
    return roll_content(roll_dice(terms, lambda _: next(remaining) - 1), label)


SPELLINGS = {
    "1d20": ["d20", "D20", "1 d 20", "W20", "k20", "1к20", "д20", "１ｄ２０"],
    "1d100": ["d%", "1D%", "d100"],
    "2d6+3": ["2d6+3", "2d6 + 3", "2d6\xa0+3", "2 d6 +3", "2d6＋3"],
    "1d20-5": ["1d20 -5", "d20 − 5", "d20 – 5", "d20+-5", "d20 - 5"],
    "4d6kh3": ["4d6kh3", "4d6k3", "4d6 KH3", "4d6 kh 3", "4d6dl1", "4d6dl", "4d6d1"],
    "4d6kl3": ["4d6kl3", "4d6dh1"],
    "2d20kh1": ["adv", "Advantage", "d20 adv", "2d20kh", "2d20k", "d20adv"],
    "2d20kh1+5": ["d20+5 adv", "adv +5", "adv 5", "adv d20+5", "d20 adv+5", "d20+5 with advantage"],
    "2d20kl1-1+1d4": ["d20-1+d4 dis", "disadvantage d20-1+d4", "d20 disadv -1 +d4"],
    "-1+1d8-1d4": ["-1 + d8 - d4"],
    "100d1000+10000": ["100d1000+10000"],
}


@pytest.mark.parametrize("standard", SPELLINGS)
def test_spellings(standard: str) -> None:
    assert {text: read(text) for text in SPELLINGS[standard]} == dict.fromkeys(
        SPELLINGS[standard], (standard, "")
    )


LABELS = (
    "Stealth|kill it|disarm|adventure|2nd attack|3 goblins|<@1> ducks|*sneaks*|:fire:|a\nb|50％"
)


@pytest.mark.parametrize("label", [*LABELS.split("|"), "to gain an advantage", "my +1 sword"])
@pytest.mark.parametrize("separator", [" ", " # ", "#", ": ", ", ", "\n"])
def test_a_label_stays_as_typed(label: str, separator: str) -> None:
    assert read(f"d20+1{separator}{label}") == ("1d20+1", label)


def test_marked_labels() -> None:
    assert read("d20 - stealth") == ("1d20", "stealth")
    assert read("d20 # + 2d6 adv") == ("1d20", "+ 2d6 adv")


REFUSED = {
    "ROLL_INVALID": "|d|20|5+3|attack d20|d20+|d20 + str|d20 5|2d6*2|2d6 * 2|2d6 x2|3d6!|4dF|(d6+1)"
    "|d6+1.5|d6+1,5|6d10 >7|4d6 r1|4d6kh3dl1|2d6 3d8|d20+5 d8|2d6 fire + 1d4 cold"
    "|d20 sneak adv|+d20",
    "ROLL_OUT_OF_RANGE": f"0d6|d0|d1|d1001|101d6|50d6+51d6|d6+10001|d6{'+1' * 10}|{'9' * 400}d6",
    "ROLL_KEEP_INVALID": "4d6kh5|4d6kh0|4d6dl4|d20dl",
    "ROLL_ADVANTAGE_INVALID": "2d6 adv|d20 adv dis|2d20kh1 adv",
    "ROLL_TOO_LONG": "d6 " + "a" * 498,
}


@pytest.mark.parametrize(
    ("code", "text"), [(code, text) for code in REFUSED for text in REFUSED[code].split("|")]
)
def test_refusals(code: str, text: str) -> None:
    with pytest.raises(ApiError) as caught:
        parse_roll(text)
    assert caught.value.extra["errors"]["content"]["_errors"][0]["code"] == code


def test_a_modifier_does_not_bring_back_dropped_dice() -> None:
    """Obsidian-TTRPG-Community/dice-roller#94."""
    assert content("2d20kh1 + 5", 9, 18) == "🎲 2d20kh1 [~~(9)~~, 18] + 5 = **23**"
    assert content("5 + 2d20dl", 18, 9) == "🎲 5 + 2d20kh1 [18, ~~(9)~~] = **23**"


def test_a_detached_negative_modifier_is_subtracted() -> None:
    """JohnWhy/DnD-Discord-Bot#14."""
    assert content("1d20 -5 Climb", 11) == "🎲 1d20 [11] - 5 = **6**\nClimb"


def test_every_outcome_of_four_dice() -> None:
    """The chances of 4d6kh3 are well known: 21 of 1296 for an 18, and 1 for a 3."""
    terms, _ = parse_roll("4d6kh3")
    draws = (draw for outcome in product(range(6), repeat=4) for draw in outcome)
    totals = Counter(
        roll_object(roll_dice(terms, lambda _: next(draws))).total for _ in range(1296)
    )
    assert (totals[3], totals[13], totals[18], len(totals)) == (1, 172, 21, 16)


def test_the_longest_roll_fits_into_a_bots_message() -> None:
    text = ("+".join(["10d1000kl1"] * dice.MAX_TERMS) + " ").ljust(dice.MAX_ROLL_LENGTH, "a")
    assert len(content(text, *[1000] * dice.MAX_DICE)) <= BOT_MESSAGE_LENGTH


@pytest.mark.parametrize("seed", range(5))
def test_random_rolls_add_up(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(200):
        text, groups = str(total := rng.randint(0, 99)), []
        for _ in range(rng.randint(1, 5)):
            count, sides, sign = rng.randint(2, 20), rng.randint(2, 1000), rng.choice((1, -1))
            select, number = rng.choice(("kh", "kl", "dh", "dl")), rng.randint(1, count - 1)
            parts = ["+" if sign > 0 else "-", f"{count}d{sides}", f"{select}{number}"]
            text += "".join(rng.choice(("", " ")) + part for part in parts)
            groups.append((count, sides, sign, select, number))
        terms, _ = parse_roll(rng.choice((text, text.upper())))
        result = roll_object(roll_dice(terms, rng.randrange))
        for term, (count, sides, sign, select, n) in zip(result.terms[1:], groups, strict=True):
            faces = sorted(die.value for die in term.dice)
            kept = {"kh": faces[-n:], "kl": faces[:n], "dh": faces[:-n], "dl": faces[n:]}[select]
            assert len(faces) == count
            assert 1 <= faces[0] <= faces[-1] <= sides
            assert sorted(die.value for die in term.dice if not die.dropped) == kept
            total += sign * sum(kept)
        assert result.total == total


@pytest.mark.parametrize("seed", range(5))
def test_any_text_is_refused_or_read_within_the_limits(seed: int) -> None:
    rng = random.Random(seed)
    pieces = [*"dDkК%+-−#:,!*  \n0126²٣İſ", "d6", "2d20", "kh", "dl", "adv", "dis", "1000", "fire"]
    accepted = 0
    for _ in range(4000):
        text = "".join(rng.choices(pieces, k=rng.randint(1, 7)))
        try:
            terms, label = parse_roll(text)
        except ApiError:
            continue
        accepted += 1
        assert 1 <= sum(term.count for term in terms if term.sides) <= dice.MAX_DICE
        assert text.rstrip().endswith(label)
        assert "#" in text or not re.search(r"\b\d*d\d+\b", label)
        assert parse_roll(f"0+{read(text)[0]}")[0][1:] == terms
    assert accepted > 50
