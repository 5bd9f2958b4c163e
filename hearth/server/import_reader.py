"""Reads a large export in a process of its own, at low priority.

Parsing in a thread would hold the interpreter lock, and every post would wait for it. The server
asks for one thing at a time, and the process answers each question with a few frames.
"""

import asyncio
import logging
import os
import pickle
import signal
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO

import msgspec
from msgspec import Struct

from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    Loss,
    Survey,
)
from hearth.core.ports.imports import Source, SourceFailed
from hearth.edge.parent import end_with
from hearth.edge.priority import use_spare_time
from hearth.store.imports.archive import Archive

logger = logging.getLogger(__name__)

LARGE_BYTES = 2 << 20
"""Size of an export's JSON files from which on a process of its own reads them."""

PIECE = 25
"""Items of a page in one frame. Calls of clients can pass after each frame."""

_SIZE_BYTES = 4
_decode_messages = msgspec.msgpack.Decoder(list[ForeignMessage]).decode

Share = Callable[[], Awaitable[None]]
"""Lets the calls of clients pass."""


class Reading(Struct, frozen=True, kw_only=True):
    """An export, and the settings that its source needs."""

    path: Path
    kind: str
    guild_id: int | None = None
    slack_files_url: str | None = None
    slack_files: bool = False
    proxy: str | None = None


def source_of(archive: Archive, reading: Reading) -> Source:
    """Return the source of an export, which reads in this process."""
    if reading.kind == "dce":
        from hearth.store.imports.dce.source import DceSource

        return DceSource(archive, reading.guild_id)
    if reading.kind == "slack":
        from hearth.net.outside.slack_files import SlackFiles
        from hearth.store.imports.slack.source import SlackSource

        host = SlackFiles(reading.slack_files_url, proxy=reading.proxy)
        return SlackSource(archive, host if reading.slack_files else None)
    from hearth.store.imports.hearth_export import HearthExport

    return HearthExport(archive)


async def open_export(archive: Archive, reading: Reading, share: Share) -> Source:
    """Return the source of an export. A large one is read by another process."""
    here = source_of(archive, reading)
    if await asyncio.to_thread(_json_bytes, archive) < LARGE_BYTES:
        return here
    return Apart(here, reading, share)


def _json_bytes(archive: Archive) -> int:
    return sum(each.size for each in archive.entries if ".json" in each.name[-6:].lower())


class Apart:
    """A `Source` in another process. It gives one list of pages at a time.

    Files need no parsing, so they come from `here`, a source of the same export in this process.
    """

    def __init__(self, here: Source, reading: Reading, share: Share) -> None:
        self._here, self._reading, self._share = here, reading, share
        self._process: Process | None = None
        self._is_asked = False
        """Whether an answer is still to be read."""
        self._losses: list[Loss] = []

    async def survey(self) -> Survey:
        """See the port."""
        return (await self._ask("survey"))[0]

    async def guild(self) -> ForeignGuild:
        """See the port."""
        return (await self._ask("guild"))[0]

    def threads(self) -> AsyncIterator[list[ForeignChannel]]:
        """See the port."""
        return self._pages("threads")

    def members(self) -> AsyncIterator[list[ForeignMember]]:
        """See the port."""
        return self._pages("members")

    def bans(self) -> AsyncIterator[list[ForeignBan]]:
        """See the port."""
        return self._pages("bans")

    def messages(self, channel_id: int, after: int) -> AsyncIterator[list[ForeignMessage]]:
        """See the port."""
        return self._pages("messages", channel_id, after)

    def file(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        """See the port."""
        return self._here.file(url, most_bytes)

    def take_losses(self) -> list[Loss]:
        """See the port."""
        losses, self._losses = self._losses, []
        return losses

    async def close(self) -> None:
        """End the process. It writes nothing, so it may end at any moment."""
        await self._here.close()
        if (process := self._process) is not None:
            with suppress(ProcessLookupError):
                process.kill()
            await process.communicate()

    async def _pages(self, *question: object) -> AsyncIterator[list[Any]]:
        page = await self._ask(*question)
        while page:
            self._say(("next",))  # The process reads on while the server writes this page.
            yield page
            page = await self._answer()

    async def _ask(self, *question: object) -> list[Any]:
        """Return the items of an answer. After a cancellation, only `close` works."""
        if self._process is None:
            words = [sys.executable, "-m", __name__, str(os.getpid())]
            self._process = await asyncio.create_subprocess_exec(*words, stdin=PIPE, stdout=PIPE)
            self._say(self._reading)
        elif self._is_asked:  # The caller has left the last list before its end.
            await self._answer()
        self._say(question)
        return await self._answer()

    def _say(self, value: object) -> None:
        assert self._process is not None
        assert self._process.stdin is not None
        self._is_asked = True
        if not self._process.stdin.is_closing():
            self._process.stdin.write(_frame(value))

    async def _answer(self) -> list[Any]:
        assert self._process is not None
        assert self._process.stdout is not None
        answers, self._is_asked = self._process.stdout, False
        items: list[Any] = []
        while True:
            try:
                size = int.from_bytes(await answers.readexactly(_SIZE_BYTES))
                said = _value(await answers.readexactly(size))
            except asyncio.IncompleteReadError:
                logger.error("import reader process exited pid=%d", self._process.pid)
                raise SourceFailed("reader_ended") from None
            if isinstance(said, SourceFailed):
                raise said
            if isinstance(said, _End):
                self._losses += said.losses
                return items
            items += said
            await self._share()


class _End(Struct):
    """The last frame of an answer."""

    losses: list[Loss]


def _frame(value: object) -> bytes:
    data = _packed(value) or pickle.dumps(value)
    return len(data).to_bytes(_SIZE_BYTES) + data


def _packed(value: Any) -> bytes | None:
    """Return messages as MessagePack, which the server reads four times as fast as a pickle.

    Return None for other values, and for the broken texts and huge numbers that exports can have.
    """
    with suppress(msgspec.MsgspecError, UnicodeError, OverflowError, TypeError, RecursionError):
        data = msgspec.msgpack.encode(value)
        if _decode_messages(data) == value:
            return data
    return None


def _value(data: bytes) -> Any:
    if data.startswith(pickle.PROTO):  # No list in MessagePack begins with this byte.
        return pickle.loads(data)  # noqa: S301 - both ends of the pipe are this module
    return _decode_messages(data)


# The other process


def main() -> None:
    """Answer the server's questions until it ends this process."""
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    if end_with(int(sys.argv[1])):
        use_spare_time()
        with suppress(EOFError, BrokenPipeError):
            asyncio.run(_serve(sys.stdin.buffer, sys.stdout.buffer))


async def _serve(asked: BinaryIO, answers: BinaryIO) -> None:
    def heard() -> Any:
        size = int.from_bytes(asked.read(_SIZE_BYTES))
        data = asked.read(size)
        if not data or len(data) < size:
            raise EOFError  # The server has ended.
        return _value(data)

    reading: Reading = heard()
    source: Source | None = None
    pages: AsyncIterator[list[Any]] | None = None
    while True:
        name, *arguments = heard()
        try:
            source = source or source_of(Archive(reading.path), reading)
            if name in ("survey", "guild"):
                items = [await _rpc_methods(source)[name]()]
            else:
                pages = pages if name == "next" else _rpc_methods(source)[name](*arguments)
                assert pages is not None
                items = await _next_page(pages)
        except SourceFailed as failure:
            answers.write(_frame(failure))
        else:
            answers.writelines(_frame(items[i : i + PIECE]) for i in range(0, len(items), PIECE))
            answers.write(_frame(_End(source.take_losses())))
        answers.flush()


def _rpc_methods(source: Source) -> dict[str, Callable[..., Any]]:
    return {
        "survey": source.survey,
        "guild": source.guild,
        "threads": source.threads,
        "members": source.members,
        "bans": source.bans,
        "messages": source.messages,
    }


async def _next_page(pages: AsyncIterator[list[Any]]) -> list[Any]:
    """Return the next page with items, or an empty list at the end."""
    async for page in pages:
        if page:
            return page
    return []


if __name__ == "__main__":
    from hearth.server import import_reader

    import_reader.main()  # Frames name their types by this module's real name.
