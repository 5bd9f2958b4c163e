"""Identifies callers while SQL is down, by asking the workers that have their gateway sessions.

A revocation ends a token's sessions, so a session on an up-to-date worker proves its token.
"""

import asyncio
from contextlib import ExitStack, suppress

import msgspec
from msgspec import Struct

from hearth.core.errors import ApiError
from hearth.core.operations import Principal
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.users.models import User
from hearth.net.cluster.bus.records import BROADCAST
from hearth.net.cluster.channel_heads import channel_ids_of
from hearth.net.cluster.client import ClusterClient
from hearth.net.cluster.sessions.locations import Locations
from hearth.net.cluster.sessions.mailbox import CallerRequest, Mailbox, Reply
from hearth.net.gateway.connection import Gateway

TIMEOUT_S = 3.0

MAX_CONCURRENT_LOOKUPS = 256
"""Anyone can cause a lookup with a made-up token."""


class KnownCaller(Struct, array_like=True):
    """The data for routing a user's requests without SQL."""

    principal: Principal
    user: User
    channel_ids: dict[int, list[int]]
    """By guild or DM."""


class CallerLookup:
    """Asks other workers for callers, and answers them."""

    def __init__(
        self, gateway: Gateway, client: ClusterClient, locations: Locations, mailbox: Mailbox
    ) -> None:
        self._gateway, self._runtime, self._client = gateway, gateway.runtime, client
        self._locations, self._mailbox = locations, mailbox
        self._lookups = asyncio.Semaphore(MAX_CONCURRENT_LOOKUPS)
        gateway.runtime.tokens.ask_peers = self._find

    async def _find(self, user_id: int, token: bytes) -> Principal | None:
        with suppress(ApiError, StorageUnavailableError, TimeoutError):
            async with asyncio.timeout(TIMEOUT_S), self._lookups:
                if (known := await self._ask(user_id, token)) is not None:
                    self._runtime.users.add([known.user])
                    for aggregate_id, channel_ids in known.channel_ids.items():
                        self._runtime.remember_channels(aggregate_id, channel_ids)
                    return known.principal
        return None

    async def _ask(self, user_id: int, token: bytes) -> KnownCaller | None:
        await self._runtime.presence.load([user_id])
        session_ids = [each.session_id for each in self._runtime.presence.sessions(user_id)]
        locations = await self._locations.find(session_ids) if session_ids else ()
        with ExitStack() as stack:
            replies: list[asyncio.Future[bytes]] = []
            for worker in {each.worker for each in locations if not each.is_parked}:
                number, reply = stack.enter_context(self._mailbox.expect_reply())
                request = CallerRequest(self._locations.worker, number, user_id, token)
                self._mailbox.send(worker, request)
                replies.append(reply)
            for reply in asyncio.as_completed(replies):
                if record := await reply:
                    return msgspec.msgpack.decode(record, type=KnownCaller)
        return None

    async def answer(self, request: CallerRequest) -> None:
        """Reply after applying every revocation that the asking worker may have seen."""
        record = b""
        with suppress(ApiError):
            await self._client.subscriber.sync([BROADCAST])
            if not self._client.broadcast.is_reloading and (known := self._describe(request)):
                record = msgspec.msgpack.encode(known)
        self._mailbox.send(request.sender, Reply(request.number, record))

    def _describe(self, request: CallerRequest) -> KnownCaller | None:
        runtime, hub, user_id = self._runtime, self._gateway.hub, request.user_id
        sessions = [
            session
            for session in hub.by_user.get(user_id, ())
            if session.token == request.token and session.id in self._gateway.by_session
        ]
        principal, user = runtime.tokens.cached(request.token), runtime.cached_user(user_id)
        if not sessions or user is None or request.token in runtime.tokens.revoked:
            return None
        if principal is None and user.bot:
            return None  # Only SQL knows whether it may read message content.
        aggregate_ids = {*hub.dms.of_user(user_id)}.union(*(each.guilds for each in sessions))
        replicas = filter(None, map(runtime.aggregates.get, aggregate_ids))
        return KnownCaller(
            principal
            or Principal(kind="user", user_id=user_id, token=request.token, guest=user.guest),
            user,
            {each.id: [*channel_ids_of(each.snapshot)] for each in replicas if each.snapshot},
        )
