"""Dice: reads their notation, rolls them, and writes the result as text and for the API.

A roll's message has the result as the first line of its content, and the label below it. Only its
`roll` field proves that the server rolled. Copies take just the text.
"""

import re
from collections.abc import Callable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.errors import ApiError, invalid_form

MAX_DICE = 100
MIN_SIDES, MAX_SIDES = 2, 1000
MAX_TERMS = 10
MAX_MODIFIER = 10_000
MAX_ROLL_LENGTH = 500
"""Maximum characters of the notation and label. With any result, they fit into a bot's message."""

_ERRORS = {
    "ROLL_INVALID": "Write dice like 2d6+3, 4d6kh3 or d20+5 adv. Put # before a label.",
    "ROLL_OUT_OF_RANGE": f"Roll 1 to {MAX_DICE} dice with {MIN_SIDES} to {MAX_SIDES} sides, in up "
    f"to {MAX_TERMS} terms. Add or subtract at most {MAX_MODIFIER}.",
    "ROLL_KEEP_INVALID": "Keep at least one die, and no more than you roll.",
    "ROLL_ADVANTAGE_INVALID": "Advantage and disadvantage need a single die, as in d20+5 adv.",
    "ROLL_TOO_LONG": f"Shorten the roll and its label to {MAX_ROLL_LENGTH} characters.",
}

_DIE = "[dwkдк]"  # German, Polish and Russian players have letters of their own.
_LOOKALIKES = str.maketrans("−–－＋％＃ｄＤ\t\xa0\u3000", "---+%#dd   ")  # noqa: RUF001
"""Characters that keyboards put in place of the notation's. Each becomes exactly one character."""

_TOKEN = re.compile(
    rf"""[ ]*+(?:
        (?:with[ ]+)? (?P<mode>adv(?:antage)?|dis(?:adv(?:antage)?)?) \b
        | (?P<sign>\+[ ]*-|[+-])? [ ]*+ (?:
            # Only the first count can stand apart, or "d20+5 d8" would roll 5d8.
            (?P<count>^\d+[ ]|\d*) {_DIE} [ ]?(?P<sides>\d+|%)
            (?: (?P<select>[ ]*(?:k[hl]?|d[hl])|d(?=\d)) (?P<selected>[ ]?\d+)? )?
            | (?P<number>\d+)
        ) (?=$|[\s+#-]|[:,](?!\d)|adv|dis)
    )""",
    re.IGNORECASE | re.VERBOSE,
)
_FACES = re.compile(r" \[[^][]*\]")
_LABEL_START = re.compile(r"\s*(?:[:,]\s|- )?\s*")
_UNREAD_NOTATION = re.compile(
    rf"""^[+-] | ^\d+$                           # "+ str", or a number without a sign
    | ^(?:[*/×÷x=<>!]+|[dk][hl]|ro|[ert])[ ]?\d  # other rollers' operators
    | ^\d*{_DIE}\d | \b\d*d\d+\b                 # more dice
    | \b(?:adv|dis|with[ ](?:dis)?advantage)$""",
    re.IGNORECASE | re.VERBOSE,
)
"""Text that its author probably meant to count. As a label, it would give a wrong total."""


class DiceTerm(Struct, frozen=True, gc=False, array_like=True, kw_only=True):
    """A group of equal dice. Without `sides`, it is the plain number `count`."""

    sign: int
    count: int
    sides: int = 0
    keep: int = 0
    """The number of dice that count."""
    keeps_lowest: bool = False
    faces: tuple[int, ...] = ()
    """The result of each die, once they are rolled."""

    @property
    def notation(self) -> str:
        """Return the term in its standard spelling, without the sign."""
        if not self.sides:
            return str(self.count)
        dice = f"{self.count}d{self.sides}"
        if self.keep == self.count:
            return dice
        return f"{dice}{'kl' if self.keeps_lowest else 'kh'}{self.keep}"


Roll = tuple[DiceTerm, ...]


class DieObject(Struct, gc=False, kw_only=True):
    """One die. A dropped one doesn't count."""

    value: int
    dropped: bool


class DiceTermObject(Struct, gc=False, kw_only=True):
    """A group of dice, or a number if it has none. `notation` is unsigned, and `value` signed."""

    notation: str
    negative: bool
    dice: list[DieObject]
    value: int


class RollObject(Struct, gc=False, kw_only=True):
    """Dice that the server has rolled."""

    terms: list[DiceTermObject]
    total: int
    number: int = 1
    """Counts the author's rolls in the channel, so that a deleted one leaves a gap."""


def parse_roll(text: str) -> tuple[Roll, str]:
    """Return the dice that a text starts with, and the label after them. Raises 50035."""
    if len(text) > MAX_ROLL_LENGTH:
        raise _error("ROLL_TOO_LONG")
    source = text.translate(_LOOKALIKES)
    terms: list[DiceTerm] = []
    modes: list[str] = []
    position = 0
    while token := _TOKEN.match(source, position):
        if token["mode"]:
            modes.append(token["mode"].lower())
        elif terms and not token["sign"]:
            break
        elif token["sign"] and token["sides"] and not terms:
            raise _error("ROLL_INVALID")  # Some bots read "+d20" as advantage, and others don't.
        else:
            terms.append(_read_term(token))
        position = token.end()
    label = text[_find_label(source, position) :].strip()
    if modes:
        terms = _with_advantage(terms, modes)
    _check_limits(terms)
    return tuple(terms), label


def _read_term(token: re.Match[str]) -> DiceTerm:
    sign = -1 if "-" in (token["sign"] or "") else 1
    if token["number"]:
        return DiceTerm(sign=sign, count=int(token["number"]))
    count = int(token["count"] or 1)
    sides = 100 if token["sides"] == "%" else int(token["sides"])
    if not (count and MIN_SIDES <= sides <= MAX_SIDES):
        raise _error("ROLL_OUT_OF_RANGE")
    select = (token["select"] or "").strip().lower()
    keep = count
    if select:
        selected = int(token["selected"] or 1)
        keep = selected if select.startswith("k") else count - selected
    if not 1 <= keep <= count:
        raise _error("ROLL_KEEP_INVALID")
    is_lowest = select in ("kl", "dh")
    return DiceTerm(sign=sign, count=count, sides=sides, keep=keep, keeps_lowest=is_lowest)


def _find_label(source: str, position: int) -> int:
    """Return where the label starts. After a #, it can be any text."""
    start = _LABEL_START.match(source, position)
    assert start is not None
    rest = source[start.end() :]
    if rest.startswith("#"):
        return start.end() + 1
    if _UNREAD_NOTATION.search(rest.partition(" #")[0].rstrip()):
        raise _error("ROLL_INVALID")
    return start.end()


def _with_advantage(terms: list[DiceTerm], modes: Sequence[str]) -> list[DiceTerm]:
    """Roll the first die twice. With no die, that is a d20."""
    if not any(term.sides for term in terms):
        terms = [DiceTerm(sign=1, count=1, sides=20, keep=1), *terms]
    index = next(index for index, term in enumerate(terms) if term.sides)
    if len(modes) > 1 or terms[index].count > 1:
        raise _error("ROLL_ADVANTAGE_INVALID")
    doubled = replace(terms[index], count=2, keeps_lowest=modes[0].startswith("d"))
    return [*terms[:index], doubled, *terms[index + 1 :]]


def _check_limits(terms: Sequence[DiceTerm]) -> None:
    dice_count = sum(term.count for term in terms if term.sides)
    if not dice_count:
        raise _error("ROLL_INVALID")
    largest = max(term.count for term in terms)
    if dice_count > MAX_DICE or len(terms) > MAX_TERMS or largest > MAX_MODIFIER:
        raise _error("ROLL_OUT_OF_RANGE")


def _error(code: str) -> ApiError:
    return invalid_form((("content",), code, _ERRORS[code]))


def roll_dice(terms: Roll, random_below: Callable[[int], int]) -> Roll:
    """Return the terms with a result for each die."""
    return tuple(
        replace(term, faces=tuple(random_below(term.sides) + 1 for _ in range(term.count)))
        if term.sides
        else term
        for term in terms
    )


def roll_object(roll: Roll, number: int = 1) -> RollObject:
    """Serialize a roll."""
    terms = [_term_object(term) for term in roll]
    return RollObject(terms=terms, total=sum(term.value for term in terms), number=number)


def _term_object(term: DiceTerm) -> DiceTermObject:
    faces = term.faces
    best_first = sorted(range(len(faces)), key=faces.__getitem__, reverse=not term.keeps_lowest)
    kept = set(best_first[: term.keep])
    value = sum(faces[index] for index in kept) if term.sides else term.count
    return DiceTermObject(
        notation=term.notation,
        negative=term.sign < 0,
        dice=[DieObject(value=face, dropped=index not in kept) for index, face in enumerate(faces)],
        value=term.sign * value,
    )


def roll_content(roll: Roll, label: str) -> str:
    """Return a roll's content. The result is first, so no label can restyle it or push it away."""
    result = roll_object(roll)
    words: list[str] = []
    for term in result.terms:
        words += ["-" if term.negative else "+", term.notation]
        if term.dice:
            # The parentheses remain where Markdown is stripped, as in a push.
            faces = (f"~~({die.value})~~" if die.dropped else str(die.value) for die in term.dice)
            words.append(f"[{', '.join(faces)}]")
    formula = " ".join(words).removeprefix("+ ")
    return f"🎲 {formula} = **{result.total}**\n{label}".rstrip()


def read_roll(content: str) -> Roll | None:
    """Return the roll that `roll_content` wrote, or None if no dice can give this result."""
    line = content.partition("\n")[0]
    formula = line.removeprefix("🎲 ").partition(" = ")[0]
    faces = iter(re.findall(r"\d{1,4}", " ".join(_FACES.findall(formula))))
    try:
        terms, _ = parse_roll(_FACES.sub("", formula))
    except ApiError:
        return None
    # A missing or impossible face gives another line.
    roll = roll_dice(terms, lambda sides: (int(next(faces, 1)) - 1) % sides)
    return roll if roll_content(roll, label="") == line else None
