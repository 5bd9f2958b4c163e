"""Streams the items of a large JSON array, tolerating damage.

Exports are indented, and JSON strings cannot contain raw newlines. Indentation therefore marks
where items end, so `msgspec` can decode many at once, and where to resume after a damaged item. In
unindented files, item ends are guessed and confirmed by decoding, and reading stops at the first
damage.
"""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from typing import Any, Generic, TypeVar

import msgspec

from hearth.core.imports.ports import FileUnavailableError
from hearth.store.imports.text_decoding import TextDecoder

MAX_VALUE_CHARS = 8 << 20
"""Maximum length of one item, such as a message with all users who reacted to it."""

_MAX_MEMBERS = 50
"""Maximum number of object members before or after the array."""

_PAGE_SIZE = 200
"""Maximum number of items per page, if they are read one by one."""

_MAX_GUESSES, _TAIL_CHARS = 8, 16 << 10
"""How many item ends to try in an unindented file, and how much trailing text to search."""

_BETWEEN_OBJECTS = re.compile(r"\}\s*,\s*\{")
_SPACE = re.compile(r"\s*")
_LENIENT = json.JSONDecoder(strict=False, parse_constant=lambda _: None)

T = TypeVar("T")


class _MalformedJsonError(Exception):
    """The text at the current position is not a whole JSON value."""


class JsonListReader(Generic[T]):
    """Reads a JSON array of `item`s, or an object that contains one."""

    def __init__(self, chunks: Iterator[bytes], item: type[T]) -> None:
        self.text = TextDecoder(chunks)
        self.truncated = False
        """Whether the array ends prematurely. Valid after the last page."""
        self.members: dict[str, Any] = {}
        """The object's other members. Those after the array are set after the last page."""
        self.skipped = 0
        """The number of items that were damaged, too large or of the wrong shape."""
        self._decode: Callable[[str | bytes], list[T]] = _decoder(item).decode
        self._chunks = iter(self.text)
        self._buffer, self._position = "", 0
        self._indent = ""
        """The line break and the spaces before each item, if the file is indented."""

    def read_header(self, name: str) -> dict[str, Any] | None:
        """Return the object's members before the array `name`, or None if the shape differs."""
        return self.members if self._skip("{") and self._read_members(name) else None

    def pages(self) -> Iterator[list[T]]:
        """Yield the items of the list that starts here. Some pages can be empty."""
        if not self._skip("["):
            self.truncated = True
            return
        self._detect_indent()
        while (char := self._peek()) != "]":
            if not char:
                self.truncated = True
                return
            yield self._decode_batch() or self._decode_individually()
        self._skip("]")
        if self._skip(","):
            self._read_members(None)
        self._skip("}")
        # Trailing text may hold more items. Reading to the end also verifies the zip's CRC.
        if self._peek():
            self.truncated = True

    def _read_members(self, until: str | None) -> bool:
        """Read members of the object. Return whether the value of `until` comes next."""
        with suppress(_MalformedJsonError, RecursionError):
            for _ in range(_MAX_MEMBERS):
                if self._peek() != '"':
                    break
                key = self._read_value()
                if not self._skip(":"):
                    break
                if key == until:
                    return True
                self.members[key] = json.loads(_encode(self._read_value()))
                self._skip(",")
        return False

    def _decode_batch(self) -> list[T]:
        """Decode all complete items in the buffer, or return none if any is irregular."""
        for end in self._find_indented_end() if self._indent else self._guess_ends():
            with suppress(msgspec.DecodeError, RecursionError):
                items = self._decode(f"[{self._buffer[self._position : end]}]")
                self._position = end
                self._skip(",")
                return items
        return []

    def _find_indented_end(self) -> list[int]:
        closing = self._indent + "}"
        while (end := self._buffer.rfind(closing, self._position)) < 0:
            if not self._grow():
                return []
        return [end + len(closing)]

    def _guess_ends(self) -> list[int]:
        """Return the last few apparent object boundaries. Some may be inside an item or string."""
        if len(self._buffer) - self._position < _TAIL_CHARS:
            self._read_more(_TAIL_CHARS)
        start = max(self._position, len(self._buffer) - _TAIL_CHARS)
        ends = [match.start() + 1 for match in _BETWEEN_OBJECTS.finditer(self._buffer, start)]
        return ends[::-1][:_MAX_GUESSES]

    def _decode_individually(self) -> list[T]:
        """Decode the next items one by one, repairing or skipping invalid ones."""
        items: list[T] = []
        for _ in range(_PAGE_SIZE):
            if self._peek() in ("]", ""):
                break
            try:
                items += self._decode(_encode([self._read_value()]))
            except (msgspec.DecodeError, RecursionError):
                self.skipped += 1
            except _MalformedJsonError:
                self.skipped += self._find_next_item()
            self._skip(",")
        return items

    def _read_value(self) -> Any:
        while True:
            try:
                value, end = _LENIENT.raw_decode(self._buffer, self._position)
            except (ValueError, RecursionError):
                followed = (
                    self._indent and self._buffer.find(self._indent + "{", self._position) >= 0
                )
                if followed or not self._grow():
                    raise _MalformedJsonError from None
            else:
                # A number at the end of the buffer can have further digits.
                if end < len(self._buffer) or not self._grow():
                    self._position = end
                    return value

    def _find_next_item(self) -> bool:
        """Advance to the next item. If there is none, return False; the array is truncated."""
        opening = self._indent + "{"
        while self._indent:
            if (start := self._buffer.find(opening, self._position)) >= 0:
                self._position = start + len(self._indent)
                return True
            self._position = max(self._position, len(self._buffer) - len(opening))
            if not self._read_more():
                break
        self._buffer, self._position, self._chunks = "", 0, iter(())
        return False

    def _detect_indent(self) -> None:
        if len(self._buffer) - self._position < 100:
            self._read_more()
        if match := re.compile(r"\r?(\n[ \t]{1,16})\{\r?\n").match(self._buffer, self._position):
            self._indent = match[1]

    def _peek(self) -> str:
        """Return the next character that is not a space, or nothing at the end of the file."""
        while True:
            spaces = _SPACE.match(self._buffer, self._position)
            assert spaces
            self._position = spaces.end()
            if self._position < len(self._buffer) or not self._read_more():
                return self._buffer[self._position : self._position + 1]

    def _skip(self, char: str) -> bool:
        """Consume `char` and any preceding whitespace, if it comes next."""
        matched = self._peek() == char
        self._position += matched
        if matched and char == ":":
            self._peek()
        return matched

    def _grow(self) -> bool:
        """Double the buffered text. Return False at the size limit or the end of the file."""
        buffered = len(self._buffer) - self._position
        return buffered < MAX_VALUE_CHARS and self._read_more(
            min(buffered, MAX_VALUE_CHARS - buffered)
        )

    def _read_more(self, chars: int = 0) -> bool:
        """Read more than `chars` characters if they exist. Return False at the end of the file."""
        chunks: list[str] = []
        try:
            for chunk in self._chunks:
                chunks.append(chunk)
                chars -= len(chunk)
                if chars < 0:
                    break
        except FileUnavailableError:
            self.truncated = True
        if chunks:
            self._buffer, self._position = "".join([self._buffer[self._position :], *chunks]), 0
        return bool(chunks)


@cache
def _decoder(item: Any) -> msgspec.json.Decoder[list[Any]]:
    return msgspec.json.Decoder(list[item], strict=False)


def _encode(value: Any) -> bytes:
    """Encode a value as JSON. Lone surrogates become question marks."""
    return json.dumps(value, ensure_ascii=False).encode(errors="replace")
