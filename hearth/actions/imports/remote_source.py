"""Lets a guild's leader import an export that is on the coordinator's disk.

The coordinator parses the export, and the leader fetches it page by page. If either one loses its
place, the call fails with a 503, and the import resumes from its last checkpoint.
"""

import asyncio
import io
import pickle
import sys
from collections.abc import AsyncIterator
from contextlib import suppress
from enum import Enum
from itertools import count
from typing import Any, Literal

from msgspec import Struct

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
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemScope
from hearth.runtime.state.imports import ServedSource

IDLE_TIMEOUT_S = 600.0
"""How long the coordinator keeps a source open for a leader that may have crashed."""

MAX_OPEN_FILES = 64
"""Per source. An import abandons the files that it rejects, so the least recently read go."""

_REBUILD_STRUCT = ImportLoss(reason="").__reduce__()[0]
"""The function with which msgspec unpickles Structs that have keyword-only fields."""

Method = Literal[
    "survey", "get_guild", "iter_threads", "iter_members", "iter_bans", "iter_messages", "read_file"
]


class SourceRead(Struct):
    """A request for item `index` of what a method yields. `arguments` are pickled."""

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
        await source._call("open_import_source", spec)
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
            await dispatch(self._runtime, OPERATIONS["close_import_source"], SYSTEM, self._params)

    async def _iterate(self, method: Method, *arguments: object) -> AsyncIterator[Any]:
        stream, index = next(self._streams), count()
        while (item := await self._read(method, arguments, stream, next(index))) is not None:
            yield item

    async def _read(
        self, method: Method, arguments: object = (), stream: int = 0, index: int = 0
    ) -> Any:
        request = SourceRead(method, pickle.dumps(arguments), stream, index)
        return await self._call("read_import_source", request)

    async def _call(self, name: str, body: Struct) -> Any:
        result = await dispatch(self._runtime, OPERATIONS[name], SYSTEM, self._params, body)
        item, losses = _unpickle(result.value)
        self._losses += losses
        if isinstance(item, Exception):
            raise item
        return item


class _DataUnpickler(pickle.Unpickler):
    """Builds only plain data. MessagePack would reject an export's broken text and huge numbers."""

    def find_class(self, module: str, name: str) -> Any:
        value = getattr(sys.modules.get(module), name, None)
        kinds = Struct, Enum, ImportSourceError, FileUnavailableError
        is_data = (
            module.startswith("hearth.") and isinstance(value, type) and issubclass(value, kinds)
        )
        if is_data or value is _REBUILD_STRUCT:
            return value
        raise pickle.UnpicklingError(f"{module}.{name} is not import data")


def _unpickle(data: bytes) -> Any:
    return _DataUnpickler(io.BytesIO(data)).load()


# In the coordinator


@operation(name="open_import_source")
async def open_import_source(scope: SystemScope, source_id: int, body: SourceSpec) -> bytes:
    """Open an export for another leader."""
    runtime = scope.runtime
    try:
        served = ServedSource(await runtime.imports.open_source(body), runtime.clock.now())
    except ImportSourceError as error:
        return pickle.dumps((error, ()))
    runtime.imports.served[source_id] = served
    runtime.tasks.start(_close_when_done(runtime, source_id, served), name="import-source")
    return pickle.dumps((None, ()))


@operation(name="read_import_source")
async def read_import_source(scope: SystemScope, source_id: int, body: SourceRead) -> bytes:
    """Return the next item, None or an error, with the losses since the last call."""
    served = scope.runtime.imports.served.get(source_id)
    if served is None:
        raise ApiError(SHUTTING_DOWN)
    served.used_at = scope.runtime.clock.now()
    try:
        item = await _next_item(served, body)
    except (ImportSourceError, FileUnavailableError) as error:
        item = error
    return pickle.dumps((item, served.source.take_losses()))


@operation(name="close_import_source")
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
        iterator = method(*_unpickle(request.arguments))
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
