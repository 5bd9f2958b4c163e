"""Checks the storage servers of a node that starts. A takeover would be too late for that."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress

from hearth.config import Config
from hearth.core.ports.failures import StorageAway, Unreachable, Unusable
from hearth.core.retry import Failure
from hearth.server.files import START_S, place_of
from hearth.server.shelf import check_shelf
from hearth.store.addresses import Addresses
from hearth.store.bucket import Bucket
from hearth.store.bucket_errors import explain
from hearth.store.file_place import MARK, known_place
from hearth.store.identity import Identity
from hearth.store.message_place import require_driver
from hearth.store.sql import postgres_claim, postgres_line
from hearth.store.whole import has_data

TRIES = 3
"""Attempts to reach a storage server, for a new node or a changed address."""

_SAME = "in section [storage] as on the other nodes."


async def check_engines(config: Config, identity: Identity | None) -> None:
    """Raise `Unusable` with the setting to change. `identity` is that of the other nodes.

    If this node has been a member before, servers may be away unless their address has changed.
    """
    is_new = not has_data(config.server.data)
    addresses = Addresses(config.server.data, config.storage)

    async def check(setting: str, look: Callable[[], Awaitable[None]]) -> None:
        must_answer = is_new or addresses.has_changed(setting)
        for left in reversed(range(TRIES if must_answer else 1)):
            try:
                await look()
            except Unreachable as error:
                if must_answer and not left:
                    addresses.require_same(error)
                    raise
            else:
                return await asyncio.to_thread(addresses.keep, setting)

    await asyncio.to_thread(_check_database, config)
    await check("s3_endpoint", lambda: _check_bucket(config, identity))
    if "jobs" in config.cluster.roles:
        await check("messages", lambda: asyncio.to_thread(_check_keyspace, config, identity))
    await check_shelf(config)


def _check_database(config: Config) -> None:
    import psycopg

    assert config.storage.metadata is not None
    parameters = postgres_line.parsed(config.storage.metadata, "hearth-check")
    # The node has just reached the database, so an error is no fault of the settings.
    with suppress(psycopg.Error), postgres_line.connect(parameters) as wire:
        for text, todo in postgres_claim.faults(wire, parameters):
            raise Unusable(f"{text} {todo}")


async def _check_bucket(config: Config, identity: Identity | None) -> None:
    files, known = config.storage.files, known_place(config.server.data)
    # `hearth files copy` changes the place on one node first.
    if identity is not None and files not in (identity.files.place, known and known.place):
        raise Unusable(f"The cluster has its files in {identity.files.place}. Set files {_SAME}")
    bucket = Bucket(place_of(config.storage, files))
    try:
        async with asyncio.timeout(None if known is None else START_S):
            mark = await bucket.whole(MARK)
    except (StorageAway, TimeoutError) as error:
        fault = bucket.fault or explain(bucket.place, error)
        text = f"{fault.text} {fault.todo}"
        raise (Unusable(text) if fault.stops_start else Unreachable(text, "s3_endpoint")) from error
    if identity is not None and known is None and mark is None:
        where = bucket.place.endpoint
        raise Unusable(f"The files of the cluster are not on {where}. Set s3_endpoint {_SAME}")


def _check_keyspace(config: Config, identity: Identity | None) -> None:
    require_driver()
    from hearth.store.cassandra.address import parsed
    from hearth.store.cassandra.line import Line
    from hearth.store.cassandra.opening import faults, owner_of

    assert config.storage.messages is not None
    try:
        with closing(Line(parsed(config.storage.messages))) as line:
            for text, todo in faults(line):
                raise Unusable(f"{text} {todo}")
            if identity is not None and owner_of(line) != identity.messages.decode().strip():
                text = f"The messages of the cluster are not in {line.place.name}."
                raise Unusable(f"{text} Set messages {_SAME}")
    except StorageAway as error:
        if error.failure is Failure.OPERATOR:
            raise Unusable(str(error)) from error
