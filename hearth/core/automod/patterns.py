r"""Translates the patterns of rules for RE2, which matches in linear time.

Patterns are written in the dialect of Rust's regex library, as for Discord. RE2 differs in two
ways. Its `\w`, `\d`, `\s` and `\b` know only ASCII, so they are rewritten. And it reads some syntax
with another meaning, which is refused here.
"""

import re
from collections.abc import Sequence
from typing import Any

from msgspec import Struct

MOST_BYTES = 4 << 20
"""Maximum memory of one compiled pattern with its cache."""

MOST_REPEATS = 500
"""Maximum sum of the counts in a pattern, such as the 30 of `a{2,30}`. Time grows with it."""

_WORD, _SPACE = r"\pL\pM\pN_", r"\s\pZ\v"
_IN_CLASS = {r"\w": _WORD, r"\d": r"\p{Nd}", r"\D": r"\P{Nd}", r"\s": _SPACE}
_ALONE = {
    **_IN_CLASS,
    r"\w": f"[{_WORD}]",
    r"\W": f"[^{_WORD}]",
    r"\s": f"[{_SPACE}]",
    r"\S": f"[^{_SPACE}]",
}
_EDGE = f"(?:^|$|[^{_WORD}])"

_ESCAPE = r"\\(?:[pPxuU]\{[^}]*\}|u[0-9a-fA-F]{4}|.)"
_TOKEN = re.compile(
    rf"{_ESCAPE}|\(\?[a-zA-Z-]*[:)]|\(\?<?[=!]|\(\?P?<\w+>|\{{[0-9]+(?:,[0-9]*)?\}}|\[\^?\]?|.",
    re.DOTALL,
)
_CLASS_TOKEN = re.compile(rf"{_ESCAPE}|\[:\^?[a-z]+:\]|&&|--|~~|.", re.DOTALL)


class BadPattern(ValueError):
    """A pattern is outside the dialect. `place` counts its characters from 1."""

    def __init__(self, place: int, reason: str) -> None:
        super().__init__(f"At character {place}: {reason}")
        self.place = place


class _Token(Struct):
    """A piece of a pattern: where it starts, how it was written, and how RE2 gets it."""

    place: int
    written: str
    text: str

    @property
    def opens(self) -> bool:
        return self.written[0] == "(" and self.written[-1] != ")"

    @property
    def repeats(self) -> bool:
        return self.written in ("*", "+") or (self.written[0] == "{" and self.written[-1] == "}")


def library() -> Any:
    """Return RE2. It is imported at the first use, so that servers without rules stay small."""
    import re2  # pyright: ignore[reportMissingTypeStubs]

    return re2


def options(most_bytes: int = MOST_BYTES, *, literal: bool = False) -> Any:
    """Return RE2's options for patterns, or for `literal` texts in lower case."""
    chosen = library().Options()
    chosen.max_mem, chosen.log_errors, chosen.never_capture = most_bytes, False, True
    chosen.literal, chosen.case_sensitive = literal, literal
    return chosen


def compile_pattern(pattern: str) -> Any:
    """Return a pattern compiled by RE2, ignoring case; raise `BadPattern`."""
    tokens = _tokens(pattern)
    _check_groups(tokens)
    _check_counts(tokens)
    _rewrite_boundaries(tokens)
    re2 = library()
    try:
        return re2.compile("".join(each.text for each in tokens), options())
    except re2.error as error:
        raise _explained(tokens, error.args[0].decode(errors="replace")) from None
    finally:
        re2.purge()  # The library would keep the patterns of deleted rules.


def _tokens(pattern: str) -> list[_Token]:
    tokens: list[_Token] = []
    at, opened = 0, 0
    while at < len(pattern):
        found = (_CLASS_TOKEN if opened else _TOKEN).match(pattern, at)
        assert found is not None
        written = found[0]
        reason = _refusal(written, in_class=bool(opened))
        if reason is not None:
            raise BadPattern(at + 1, reason)
        text = (_IN_CLASS if opened else _ALONE).get(written, written)
        if written[:2] in (r"\u", r"\U") and len(written) > 2:
            text = rf"\x{{{written[2:].strip('{}')}}}"
        tokens.append(_Token(at + 1, written, text))
        if opened and written == "]":
            opened = 0
        elif not opened and written[0] == "[":
            opened = at + 1
        elif opened:
            tokens[-1].written = "."  # Inside a class, brackets and stars are plain characters.
        at = found.end()
    if opened:
        raise BadPattern(opened, "this [ is never closed. Write \\[ for the character itself.")
    return tokens


def _refusal(written: str, *, in_class: bool) -> str | None:
    """Return why a piece of a pattern is not supported, or None."""
    if in_class and written in ("&&", "--", "~~"):
        return f"{written} in a class is not supported. List the characters instead."
    if in_class and written == "[":
        return "a class inside a class is not supported. Write \\[ for the character itself."
    if written in ("(?=", "(?!", "(?<=", "(?<!"):
        return "lookahead and lookbehind are not supported. Use the allowed words for exceptions."
    if written[0] == "\\" and written[1:] in tuple("123456789"):
        return "backreferences are not supported. Write the repeated text out."
    if written in (r"\<", r"\>"):
        return f"{written} is not supported. Write \\b for the edge of a word."
    if written in (r"\C", r"\Q"):
        return f"{written} is not supported."
    if written.startswith("(?") and written[-1] in ":)" and set(written[2:-1]) - set("imsU-"):
        return "only the flags i, m, s and U are supported."
    return None


def _check_groups(tokens: Sequence[_Token]) -> None:
    opened: list[_Token] = []
    for token in tokens:
        if token.opens:
            opened.append(token)
        elif token.written == ")" and not opened:
            raise BadPattern(token.place, "this ) closes nothing. Write \\) for the character.")
        elif token.written == ")":
            opened.pop()
    if opened:
        raise BadPattern(opened[-1].place, "this ( is never closed. Write \\( for the character.")


def _check_counts(tokens: Sequence[_Token]) -> None:
    """Refuse a pattern that grows too long when its counted repetitions are written out."""
    sums, last = [0], 0
    for token in tokens:
        if token.opens:
            sums.append(0)
        elif token.written == ")":
            last = sums.pop()
            sums[-1] += last
        elif token.repeats and token.written[0] == "{":
            count = max(int(each or 0) for each in token.written[1:-1].split(","))
            sums[-1] += max(last, 1) * count - last
            if sum(sums) > MOST_REPEATS:
                reason = f"the counts add up to more than {MOST_REPEATS}. Use + or a lower count."
                raise BadPattern(token.place, reason)
        else:
            last = 0


def _rewrite_boundaries(tokens: list[_Token]) -> None:
    r"""Let `\b` at both ends of a pattern work in all scripts.

    RE2 cannot look at a neighbour without matching it, so `\b` inside a pattern stays as it is.
    """
    first, last = _at_edge(tokens, forward=True), _at_edge(tokens, forward=False)
    for index, token in enumerate(tokens):
        if token.written not in (r"\b", r"\B"):
            continue
        before = tokens[index - 1].written if index else ""
        after = tokens[index + 1].written if index + 1 < len(tokens) else ""
        inner = after if index in first else before if index in last else None
        if token.written == r"\b" and inner is not None and not _is_punctuation(inner):
            token.text = _EDGE
        elif not (before + after).isascii():
            reason = "beside letters outside ASCII, only \\b at the start or the end works."
            raise BadPattern(token.place, reason)


def _is_punctuation(written: str) -> bool:
    """Return whether a piece is one literal character that no word contains."""
    if written[:1] == "\\":
        return not written[-1].isalnum() and len(written) == 2
    return written in tuple(" !\"#%&',-/:;<=>@`~")


def _at_edge(tokens: Sequence[_Token], *, forward: bool) -> set[int]:
    """Return the indices of the tokens that nothing is matched before, or after."""
    opened: list[int] = []
    repeated: set[int] = set()
    for index, token in enumerate(tokens):
        if token.opens:
            opened.append(index)
        elif token.written == ")":
            start = opened.pop()
            if index + 1 < len(tokens) and tokens[index + 1].repeats:
                repeated |= {start, index}
    found: set[int] = set()
    groups, free = [True], True
    for index in range(len(tokens)) if forward else reversed(range(len(tokens))):
        token = tokens[index]
        if free:
            found.add(index)
        if token.opens or token.written == ")":
            if token.opens == forward:
                free = free and index not in repeated
                groups.append(free)
            else:
                groups.pop()
                free = False
        elif token.written == "|":
            free = groups[-1]
        elif token.written[0] != "(":  # Flags match nothing.
            free = False
    return found


def _explained(tokens: Sequence[_Token], message: str) -> BadPattern:
    """Return an error of RE2 with its place. RE2 quotes the wrong part behind a colon."""
    reason, _, part = message.partition(": ")
    if "too large" in reason:
        return BadPattern(1, "the pattern is too large. Use lower counts, or [a-z] for \\w.")
    texts = [each.text for each in tokens]
    places = [
        token.place
        for index, token in enumerate(tokens)
        if part
        and "".join(texts[index:]).startswith(part)
        # A star that lacks its argument is not just any star.
        and ("no argument" not in reason or not index or texts[index - 1][0] in "(|")
    ]
    return BadPattern(places[0] if places else tokens[-1].place, f"{reason}.")
