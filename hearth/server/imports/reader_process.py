"""Reads large exports in a low-priority child process.

Parsing in a thread would hold the GIL and delay every message. The server sends one request at a
time, and the child responds with a series of frames.
"""

import asyncio
import logging
import pickle
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO

import msgspec
from msgspec import Struct

from hearth.core.batches import batched
from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ImportLoss,
    SourceSurvey,
)
from hearth.core.imports.ports import ImportSource, ImportSourceError
from hearth.store.imports.archive import MAY_BLOCK, ImportArchive
from hearth.util import child_process
from hearth.util.child_process import Process
from hearth.util.parent_process import init_child
from hearth.util.priority import set_idle_priority

logger = logging.getLogger(__name__)

SUBPROCESS_THRESHOLD_BYTES = 2 << 20
"""Exports with at least this much JSON are read in the child process."""

FRAME_ITEMS = 25
"""Items per frame. Client requests can run between frames."""

_HEADER_BYTES = 4
_decode_messages = msgspec.msgpack.Decoder(list[ForeignMessage]).decode

YieldControl = Callable[[], Awaitable[None]]
"""Lets pending client requests run."""


class ReaderOptions(Struct, frozen=True, kw_only=True):
    """An export, and the settings that its source needs."""

    path: Path
    kind: str
    guild_id: int | None = None
    slack_files_url: str | None = None
    slack_files: bool = False
    proxy: str | None = None
    skip_giphy: bool = False


def create_source(archive: ImportArchive, options: ReaderOptions) -> ImportSource:
    """Return the source of an export, which reads in this process."""
    if options.kind == "dce":
        from hearth.store.imports.dce.source import DceSource

        return DceSource(archive, options.guild_id)
    if options.kind == "slack":
        from hearth.net.outbound.slack_files import SlackFileHost
        from hearth.store.imports.slack.source import SlackSource

        host = SlackFileHost(
            options.slack_files_url, proxy=options.proxy, skip_giphy=options.skip_giphy
        )
        return SlackSource(archive, host if options.slack_files else None)
    from hearth.store.imports.hearth_export import HearthExportSource

    return HearthExportSource(archive)


async def open_export(
    archive: ImportArchive, options: ReaderOptions, yield_control: YieldControl
) -> ImportSource:
    """Return the source of an export. A large one is read by another process."""
    local = create_source(archive, options)
    if await asyncio.to_thread(_json_bytes, archive) < SUBPROCESS_THRESHOLD_BYTES:
        return local
    return SubprocessSource(local, options, yield_control)


def _json_bytes(archive: ImportArchive) -> int:
    return sum(entry.size for entry in archive.entries if ".json" in entry.name[-6:].lower())


class SubprocessSource:
    """An `ImportSource` in a child process. Only one iterator can be active at a time.

    Files need no parsing, so they come from `local`, an in-process source for the same export.
    """

    def __init__(
        self, local: ImportSource, options: ReaderOptions, yield_control: YieldControl
    ) -> None:
        self._local, self._options, self._yield_control = local, options, yield_control
        self._process: Process | None = None
        self._has_pending = False
        """Whether a response is still unread."""
        self._losses: list[ImportLoss] = []

    async def survey(self) -> SourceSurvey:
        """See the port."""
        return (await self._request("survey"))[0]

    async def get_guild(self) -> ForeignGuild:
        """See the port."""
        return (await self._request("guild"))[0]

    def iter_threads(self) -> AsyncIterator[list[ForeignChannel]]:
        """See the port."""
        return self._pages("threads")

    def iter_members(self) -> AsyncIterator[list[ForeignMember]]:
        """See the port."""
        return self._pages("members")

    def iter_bans(self) -> AsyncIterator[list[ForeignBan]]:
        """See the port."""
        return self._pages("bans")

    def iter_messages(self, channel_id: int, after: int) -> AsyncIterator[list[ForeignMessage]]:
        """See the port."""
        return self._pages("messages", channel_id, after)

    def read_file(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        """See the port."""
        return self._local.read_file(url, max_bytes)

    def take_losses(self) -> list[ImportLoss]:
        """See the port."""
        losses, self._losses = self._losses, []
        return losses

    async def close(self) -> None:
        """End the process. It writes nothing, so it may end at any moment."""
        await self._local.close()
        if self._process is not None:
            await child_process.stop(self._process)

    async def _pages(self, *request: object) -> AsyncIterator[list[Any]]:
        page = await self._request(*request)
        while page:
            self._send(("next",))  # Prefetch the next page while this one is written.
            yield page
            page = await self._receive()

    async def _request(self, *request: object) -> list[Any]:
        """Return the items of an answer. After a cancellation, only `close` works."""
        if self._process is None:
            self._process = await child_process.start_module(__name__)
            self._send(self._options)
        elif self._has_pending:  # The caller abandoned the previous iterator.
            await self._receive()
        self._send(request)
        return await self._receive()

    def _send(self, value: object) -> None:
        assert self._process is not None
        assert self._process.stdin is not None
        self._has_pending = True
        if not self._process.stdin.is_closing():
            self._process.stdin.write(_encode_frame(value))

    async def _receive(self) -> list[Any]:
        assert self._process is not None
        assert self._process.stdout is not None
        responses, self._has_pending = self._process.stdout, False
        items: list[Any] = []
        while True:
            try:
                size = int.from_bytes(await responses.readexactly(_HEADER_BYTES))
                frame = _decode_frame(await responses.readexactly(size))
            except asyncio.IncompleteReadError:
                logger.error("import reader process exited pid=%d", self._process.pid)
                raise ImportSourceError("reader_ended") from None
            if isinstance(frame, ImportSourceError):
                raise frame
            if isinstance(frame, _End):
                self._losses += frame.losses
                return items
            items += frame
            await self._yield_control()


class _End(Struct):
    """The last frame of an answer."""

    losses: list[ImportLoss]


def _encode_frame(value: object) -> bytes:
    data = _pack_messages(value) or pickle.dumps(value)
    return len(data).to_bytes(_HEADER_BYTES) + data


def _pack_messages(value: Any) -> bytes | None:
    """Return messages as MessagePack, which the server reads four times as fast as a pickle.

    Return None for other values, and for the broken texts and huge numbers that exports can have.
    """
    with suppress(msgspec.MsgspecError, UnicodeError, OverflowError, TypeError, RecursionError):
        data = msgspec.msgpack.encode(value)
        if _decode_messages(data) == value:
            return data
    return None


def _decode_frame(data: bytes) -> Any:
    if data.startswith(pickle.PROTO):  # No list in MessagePack begins with this byte.
        return pickle.loads(data)  # noqa: S301 - both ends of the pipe are this module
    return _decode_messages(data)


# The child process


def main() -> None:
    """Handle the server's requests until it kills this process."""
    init_child(set_idle_priority)
    with suppress(EOFError, BrokenPipeError):
        asyncio.run(_serve(sys.stdin.buffer, sys.stdout.buffer))


async def _serve(requests: BinaryIO, responses: BinaryIO) -> None:
    def receive() -> Any:
        size = int.from_bytes(requests.read(_HEADER_BYTES))
        data = requests.read(size)
        if not data or len(data) < size:
            raise EOFError  # The server has ended.
        return _decode_frame(data)

    MAY_BLOCK.set(True)
    options: ReaderOptions = receive()
    source: ImportSource | None = None
    pages: AsyncIterator[list[Any]] | None = None
    while True:
        name, *arguments = receive()
        try:
            source = source or create_source(ImportArchive(options.path), options)
            if name in ("survey", "guild"):
                items = [await _rpc_methods(source)[name]()]
            else:
                pages = pages if name == "next" else _rpc_methods(source)[name](*arguments)
                assert pages is not None
                items = await _next_page(pages)
        except ImportSourceError as failure:
            responses.write(_encode_frame(failure))
        else:
            responses.writelines(map(_encode_frame, batched(items, FRAME_ITEMS)))
            responses.write(_encode_frame(_End(source.take_losses())))
        responses.flush()


def _rpc_methods(source: ImportSource) -> dict[str, Callable[..., Any]]:
    return {
        "survey": source.survey,
        "guild": source.get_guild,
        "threads": source.iter_threads,
        "members": source.iter_members,
        "bans": source.iter_bans,
        "messages": source.iter_messages,
    }


async def _next_page(pages: AsyncIterator[list[Any]]) -> list[Any]:
    """Return the next page with items, or an empty list at the end."""
    async for page in pages:
        if page:
            return page
    return []


if __name__ == "__main__":
    from hearth.server.imports import reader_process

    reader_process.main()  # Pickle needs the real module name, not `__main__`.
