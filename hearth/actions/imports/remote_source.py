"""Lets a guild's leader import an export that is on the coordinator's disk.

The coordinator parses the export, and the leader fetches it page by page. If either one loses its
place, the call fails with a 503, and the import resumes from its last checkpoint.
"""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import suppress
from itertools import count
from typing import Any, Literal

from msgspec import Struct, convert, to_builtins

from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ImportLoss,
    SourceSurvey,
)
from hearth.core.imports.models import SourceSpec
from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.core.operations import SYSTEM, Handler, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemScope
from hearth.runtime.state.imports import ServedSource

IDLE_TIMEOUT_S = 600.0
"""How long the coordinator keeps a source open for a leader that may have crashed."""

MAX_OPEN_FILES = 64
"""Per source. An import abandons the files that it rejects, so the least recently read go."""

Method = Literal[
    "survey", "get_guild", "iter_threads", "iter_members", "iter_bans", "iter_messages", "read_file"
]

_ITEM_TYPES: dict[Method, Any] = {
    "survey": SourceSurvey,
    "get_guild": ForeignGuild,
    "iter_threads": list[ForeignChannel],
    "iter_members": list[ForeignMember],
    "iter_bans": list[ForeignBan],
    "iter_messages": list[ForeignMessage],
    "read_file": bytes,
}


class _Reply(Struct):
    """An item, or the arguments of an error. With neither, the stream has ended."""

    item: Any = None
    losses: list[ImportLoss] = []
    source_error: tuple[str, str] | None = None
    file_error: str | None = None


class SourceRead(Struct):
    """A request for item `index` of what a method yields. `arguments` are JSON."""

    method: Method
    arguments: bytes
    stream: int
    index: int


class RemoteSource:
    """An `ImportSource` that reads through the coordinator. The port documents its methods."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._params = {"source_id": runtime.make_id()}
        self._streams = count()
        self._losses: list[ImportLoss] = []

    @classmethod
    async def open(cls, runtime: Runtime, spec: SourceSpec) -> "RemoteSource":
        """Open an export. Raises `ImportSourceError`."""
        source = cls(runtime)
        await source._call(open_import_source, spec)
        return source

    async def survey(self) -> SourceSurvey:
        return await self._read("survey")

    async def get_guild(self) -> ForeignGuild:
        return await self._read("get_guild")

    def iter_threads(self) -> AsyncIterator[list[ForeignChannel]]:
        return self._iterate("iter_threads")

    def iter_members(self) -> AsyncIterator[list[ForeignMember]]:
        return self._iterate("iter_members")

    def iter_bans(self) -> AsyncIterator[list[ForeignBan]]:
        return self._iterate("iter_bans")

    def iter_messages(self, channel_id: int, after: int) -> AsyncIterator[list[ForeignMessage]]:
        return self._iterate("iter_messages", channel_id, after)

    def read_file(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        return self._iterate("read_file", url, max_bytes)

    def take_losses(self) -> list[ImportLoss]:
        losses, self._losses = self._losses, []
        return losses

    async def close(self) -> None:
        with suppress(ApiError):
            await dispatch(self._runtime, close_import_source, SYSTEM, self._params)

    async def _iterate(self, method: Method, *arguments: object) -> AsyncIterator[Any]:
        stream, index = next(self._streams), count()
        while (item := await self._read(method, arguments, stream, next(index))) is not None:
            yield item

    async def _read(
        self, method: Method, arguments: object = (), stream: int = 0, index: int = 0
    ) -> Any:
        request = SourceRead(method, _encode(arguments), stream, index)
        item = await self._call(read_import_source, request)
        return None if item is None else convert(item, _ITEM_TYPES[method], str_keys=True)

    async def _call(self, handler: Handler[bytes], body: Struct) -> Any:
        result = await dispatch(self._runtime, handler, SYSTEM, self._params, body)
        reply = convert(json.loads(result), _Reply)
        self._losses += reply.losses
        if reply.source_error is not None:
            raise ImportSourceError(*reply.source_error)
        if reply.file_error is not None:
            raise FileUnavailableError(reply.file_error)
        return reply.item


def _encode(value: object) -> bytes:
    """Encode with `json`, which unlike msgspec keeps an export's lone surrogates and NaNs."""
    return json.dumps(to_builtins(value)).encode()


# In the coordinator


@operation()
async def open_import_source(scope: SystemScope, source_id: int, body: SourceSpec) -> bytes:
    """Open an export for another leader."""
    runtime = scope.runtime
    try:
        served = ServedSource(await runtime.imports.open_source(body), runtime.clock.now())
    except ImportSourceError as error:
        return _encode(_Reply(source_error=(error.reason, error.subject)))
    runtime.imports.served[source_id] = served
    runtime.tasks.start(_close_when_done(runtime, source_id, served), name="import-source")
    return _encode(_Reply())


@operation()
async def read_import_source(scope: SystemScope, source_id: int, body: SourceRead) -> bytes:
    """Return the next item, None or an error, with the losses since the last call."""
    served = scope.runtime.imports.served.get(source_id)
    if served is None:
        raise ApiError(SHUTTING_DOWN)
    served.used_at = scope.runtime.clock.now()
    try:
        reply = _Reply(await _next_item(served, body))
    except ImportSourceError as error:
        reply = _Reply(source_error=(error.reason, error.subject))
    except FileUnavailableError as error:
        reply = _Reply(file_error=error.reason)
    reply.losses = served.source.take_losses()
    return _encode(reply)


@operation()
async def close_import_source(scope: SystemScope, source_id: int) -> None:
    """Close an export that another leader has finished reading."""
    if (served := scope.runtime.imports.served.get(source_id)) is not None:
        served.is_done.set()


async def _next_item(served: ServedSource, request: SourceRead) -> object:
    method = getattr(served.source, request.method)
    if request.method in ("survey", "get_guild"):
        return await method()
    streams = served.files if request.method == "read_file" else served.pages
    if not request.index:
        iterator = method(*json.loads(request.arguments))
    elif (iterator := streams.pop((request.stream, request.index), None)) is None:
        raise ApiError(SHUTTING_DOWN)  # Answering a repeated request would skip an item.
    if (item := await anext(iterator, None)) is not None:
        streams[request.stream, request.index + 1] = iterator
        if len(streams) > MAX_OPEN_FILES:
            del streams[next(iter(streams))]
    return item


async def _close_when_done(runtime: Runtime, source_id: int, served: ServedSource) -> None:
    try:
        while not served.is_done.is_set() and runtime.clock.now() < served.used_at + IDLE_TIMEOUT_S:
            with suppress(TimeoutError):
                await asyncio.wait_for(served.is_done.wait(), IDLE_TIMEOUT_S)
    finally:
        runtime.imports.served.pop(source_id, None)
        await served.source.close()
