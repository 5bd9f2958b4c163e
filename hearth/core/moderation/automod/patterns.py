r"""Translates automod regex patterns for RE2, which matches in linear time.

Patterns are written in the dialect of Rust's regex library, as for Discord. RE2 differs in two
ways. Its `\w`, `\d`, `\s` and `\b` know only ASCII, so they are rewritten. And it reads some syntax
with another meaning, so that syntax is rejected.
"""

import re
from collections.abc import Sequence
from typing import Any

from msgspec import Struct

MAX_PATTERN_MEMORY_BYTES = 4 << 20
"""Maximum memory of one compiled pattern with its cache."""

MAX_REPEATS = 500
"""Maximum sum of the counts in a pattern, such as the 30 of `a{2,30}`. Time grows with it."""

_WORD, _SPACE = r"\pL\pM\pN_", r"\s\pZ\v"
_CLASS_REWRITES = {r"\w": _WORD, r"\d": r"\p{Nd}", r"\D": r"\P{Nd}", r"\s": _SPACE}
_REWRITES = {
    **_CLASS_REWRITES,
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


class PatternError(ValueError):
    """A pattern is invalid or unsupported. `position` is 1-based."""

    def __init__(self, position: int, reason: str) -> None:
        super().__init__(f"At character {position}: {reason}")
        self.position = position


class _Token(Struct):
    """A pattern token: its position, its source text, and its RE2 translation."""

    position: int
    source: str
    text: str
    in_class: bool = False

    @property
    def count(self) -> int | None:
        """The upper bound of a counted repetition, such as the 30 of `{2,30}`."""
        if not (self.is_quantifier and self.source[0] == "{"):
            return None
        return max(int(bound or 0) for bound in self.source[1:-1].split(","))

    @property
    def opens_group(self) -> bool:
        return self.source[0] == "(" and self.source[-1] != ")"

    @property
    def is_quantifier(self) -> bool:
        return self.source in ("*", "+") or (self.source[0] == "{" and self.source[-1] == "}")


def load_re2() -> Any:
    """Import RE2 lazily, to save memory on servers without rules."""
    import re2  # pyright: ignore[reportMissingTypeStubs]

    return re2


def re2_options(max_bytes: int = MAX_PATTERN_MEMORY_BYTES, *, literal: bool = False) -> Any:
    """Return RE2's options for patterns, or for `literal` texts in lower case."""
    options = load_re2().Options()
    options.max_mem, options.log_errors, options.never_capture = max_bytes, False, True
    options.literal, options.case_sensitive = literal, literal
    return options


def compile_pattern(pattern: str) -> Any:
    """Return a pattern compiled by RE2, ignoring case; raise `PatternError`."""
    tokens = _tokenize(pattern)
    _check_groups(tokens)
    _check_counts(tokens)
    _rewrite_boundaries(tokens)
    re2 = load_re2()
    try:
        return re2.compile("".join(token.text for token in tokens), re2_options())
    except re2.error as error:
        raise _translate_error(tokens, error.args[0].decode(errors="replace")) from None
    finally:
        re2.purge()  # The library would keep the patterns of deleted rules.


def _tokenize(pattern: str) -> list[_Token]:
    tokens: list[_Token] = []
    offset, opened = 0, 0
    while offset < len(pattern):
        match = (_CLASS_TOKEN if opened else _TOKEN).match(pattern, offset)
        assert match is not None
        source = match[0]
        reason = _unsupported_reason(source, in_class=bool(opened))
        if reason is not None:
            raise PatternError(offset + 1, reason)
        text = (_CLASS_REWRITES if opened else _REWRITES).get(source, source)
        if source[:2] in (r"\u", r"\U") and len(source) > 2:
            text = rf"\x{{{source[2:].strip('{}')}}}"
        tokens.append(_Token(offset + 1, source, text, in_class=bool(opened)))
        if opened and source == "]":
            opened = 0
        elif not opened and source[0] == "[":
            opened = offset + 1
        elif opened:
            # Inside a character class, parentheses and quantifiers are literals.
            tokens[-1].source = "."
        offset = match.end()
    if opened:
        raise PatternError(opened, "this [ is never closed. Write \\[ for the character itself.")
    return tokens


def _unsupported_reason(source: str, *, in_class: bool) -> str | None:
    """Return why a token is unsupported, or None."""
    if in_class and source in ("&&", "--", "~~"):
        return f"{source} in a class is not supported. List the characters instead."
    if in_class and source == "[":
        return "a class inside a class is not supported. Write \\[ for the character itself."
    if source in ("(?=", "(?!", "(?<=", "(?<!"):
        return "lookahead and lookbehind are not supported. Use the allowed words for exceptions."
    if source[0] == "\\" and source[1:] in tuple("123456789"):
        return "backreferences are not supported. Write the repeated text out."
    if source in (r"\<", r"\>"):
        return f"{source} is not supported. Write \\b for the edge of a word."
    if source in (r"\C", r"\Q"):
        return f"{source} is not supported."
    if source.startswith("(?") and source[-1] in ":)" and set(source[2:-1]) - set("imsU-"):
        return "only the flags i, m, s and U are supported."
    return None


def _check_groups(tokens: Sequence[_Token]) -> None:
    opened: list[_Token] = []
    for token in tokens:
        if token.opens_group:
            opened.append(token)
        elif token.source == ")" and not opened:
            raise PatternError(
                token.position, "this ) closes nothing. Write \\) for the character."
            )
        elif token.source == ")":
            opened.pop()
    if opened:
        raise PatternError(
            opened[-1].position, "this ( is never closed. Write \\( for the character."
        )


def _check_counts(tokens: Sequence[_Token]) -> None:
    """Reject a pattern that grows too large when its counted repetitions are expanded."""
    sums, last = [0], 0
    for token in tokens:
        if token.opens_group:
            sums.append(0)
        elif token.source == ")":
            last = sums.pop()
            sums[-1] += last
        elif token.count is not None:
            sums[-1] += max(last, 1) * token.count - last
            if sum(sums) > MAX_REPEATS:
                reason = f"the counts add up to more than {MAX_REPEATS}. Use + or a lower count."
                raise PatternError(token.position, reason)
        else:
            last = 0


def count_positions(pattern: str) -> int:
    """Return how many characters and classes a valid pattern has once its counts are written out.

    At worst, RE2 tries all of them at every character of a text.
    """
    sums, last = [0], 0
    for token in _tokenize(pattern):
        if token.opens_group:
            sums.append(0)
        elif token.source == ")":
            last = sums.pop()
            sums[-1] += last
        elif token.count is not None:
            sums[-1] += last * (max(token.count, 1) - 1)
        elif not token.in_class and token.source not in ("|", "*", "+", "?"):
            last = 1
            sums[-1] += 1
    return sums[0]


def _rewrite_boundaries(tokens: list[_Token]) -> None:
    r"""Let `\b` at both ends of a pattern work in all scripts.

    RE2 cannot look at a neighbor without matching it, so `\b` inside a pattern stays as it is.
    """
    first, last = _find_edge_tokens(tokens, forward=True), _find_edge_tokens(tokens, forward=False)
    for index, token in enumerate(tokens):
        if token.source not in (r"\b", r"\B"):
            continue
        before = tokens[index - 1].source if index else ""
        after = tokens[index + 1].source if index + 1 < len(tokens) else ""
        inner = after if index in first else before if index in last else None
        if token.source == r"\b" and inner is not None and not _is_punctuation(inner):
            token.text = _EDGE
        elif not (before + after).isascii():
            reason = "beside letters outside ASCII, only \\b at the start or the end works."
            raise PatternError(token.position, reason)


def _is_punctuation(source: str) -> bool:
    """Return whether a token is a single literal non-word character."""
    if source[:1] == "\\":
        return not source[-1].isalnum() and len(source) == 2
    return source in tuple(" !\"#%&',-/:;<=>@`~")


def _find_edge_tokens(tokens: Sequence[_Token], *, forward: bool) -> set[int]:
    """Return the indices of the tokens at the start, or the end, of a match."""
    opened: list[int] = []
    repeated: set[int] = set()
    for index, token in enumerate(tokens):
        if token.opens_group:
            opened.append(index)
        elif token.source == ")":
            start = opened.pop()
            if index + 1 < len(tokens) and tokens[index + 1].is_quantifier:
                repeated |= {start, index}
    indexes: set[int] = set()
    groups, free = [True], True
    for index in range(len(tokens)) if forward else reversed(range(len(tokens))):
        token = tokens[index]
        if free:
            indexes.add(index)
        if token.opens_group or token.source == ")":
            if token.opens_group == forward:
                free = free and index not in repeated
                groups.append(free)
            else:
                groups.pop()
                free = False
        elif token.source == "|":
            free = groups[-1]
        elif token.source[0] != "(":  # Flags match nothing.
            free = False
    return indexes


def _translate_error(tokens: Sequence[_Token], message: str) -> PatternError:
    """Add a position to an RE2 error. RE2 quotes the offending part after a colon."""
    reason, _, part = message.partition(": ")
    if "too large" in reason:
        return PatternError(1, "the pattern is too large. Use lower counts, or [a-z] for \\w.")
    texts = [token.text for token in tokens]
    positions = [
        token.position
        for index, token in enumerate(tokens)
        if part
        and "".join(texts[index:]).startswith(part)
        # Only a quantifier with nothing to repeat can cause this error.
        and ("no argument" not in reason or not index or texts[index - 1][0] in "(|")
    ]
    return PatternError(positions[0] if positions else tokens[-1].position, f"{reason}.")
