"""Reads the items of a long JSON list piece by piece, as far as they are whole.

Exports are indented, and a line break cannot stand within a JSON string. The indentation therefore
shows where items end, and `msgspec` decodes many of them at once. After a damaged item, it shows
where the next one starts. In files without indentation, the end of an item is guessed, and decoding
proves the guess. They are read up to the first damage.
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
"""Maximum characters of one item, such as a message with all people who reacted to it."""

_MAX_MEMBERS = 50
"""Maximum members of an object on each side of its long list."""

_PAGE_SIZE = 200
"""Maximum items per page, if they are read one by one."""

_MAX_GUESSES, _TAIL_CHARS = 8, 16 << 10
"""Ends of objects that are tried in a file without indentation, and the text that has them."""

_BETWEEN_OBJECTS = re.compile(r"\}\s*,\s*\{")
_SPACE = re.compile(r"\s*")
_LENIENT = json.JSONDecoder(strict=False, parse_constant=lambda _: None)

T = TypeVar("T")


class _MalformedJsonError(Exception):
    """The text at the current position is not a whole JSON value."""


class JsonListReader(Generic[T]):
    """A file that is a list of `item`s, or an object with such a list."""

    def __init__(self, chunks: Iterator[bytes], item: type[T]) -> None:
        self.text = TextDecoder(chunks)
        self.truncated = False
        """Whether the list ends too early. Known after the last page."""
        self.members: dict[str, Any] = {}
        """The other members of the object. Those behind the list are known after the last page."""
        self.skipped = 0
        """The number of items that were damaged, too large or of another form."""
        self._decode: Callable[[str | bytes], list[T]] = _decoder(item).decode
        self._chunks = iter(self.text)
        self._buffer, self._position = "", 0
        self._indent = ""
        """The line break and the spaces before each item, if the file is indented."""

    def read_header(self, name: str) -> dict[str, Any] | None:
        """Return the members of the object before its list `name`, or None for another form."""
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
        # Further text can hold further items. Reading to the end also lets a zip check its sum.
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
        """Return the whole items in the buffer, or nothing if one of them is unusual."""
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
        """Return the last places between two objects. Some lie within an item or a text."""
        if len(self._buffer) - self._position < _TAIL_CHARS:
            self._read_more(_TAIL_CHARS)
        start = max(self._position, len(self._buffer) - _TAIL_CHARS)
        ends = [each.start() + 1 for each in _BETWEEN_OBJECTS.finditer(self._buffer, start)]
        return ends[::-1][:_MAX_GUESSES]

    def _decode_individually(self) -> list[T]:
        """Return the next items. Each is mended if that is possible, and else skipped."""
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
        """Go to the next item, and return whether there is one. If not, the list counts as torn."""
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
        if found := re.compile(r"\r?(\n[ \t]{1,16})\{\r?\n").match(self._buffer, self._position):
            self._indent = found[1]

    def _peek(self) -> str:
        """Return the next character that is not a space, or nothing at the end of the file."""
        while True:
            spaces = _SPACE.match(self._buffer, self._position)
            assert spaces
            self._position = spaces.end()
            if self._position < len(self._buffer) or not self._read_more():
                return self._buffer[self._position : self._position + 1]

    def _skip(self, char: str) -> bool:
        """Pass `char` and the spaces before it, if it comes next."""
        found = self._peek() == char
        self._position += found
        if found and char == ":":
            self._peek()
        return found

    def _grow(self) -> bool:
        """Double the text that waits. Return False at the limit and at the end of the file."""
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
    """Return a value as JSON. Half of a surrogate pair becomes a question mark."""
    return json.dumps(value, ensure_ascii=False).encode(errors="replace")
