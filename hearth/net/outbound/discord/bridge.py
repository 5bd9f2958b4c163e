"""The bridge's requests to Discord."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from time import monotonic, time
from typing import Any

from hearth.core.guilds.channels import ChannelType
from hearth.core.ids import raw_id, raw_ms
from hearth.core.imports.bridge.models import BridgeMember
from hearth.core.imports.bridge.payloads import BRIDGE_NAME
from hearth.core.imports.bridge.ports import (
    BRIDGE_PERMISSIONS,
    UNKNOWN_MESSAGE,
    WEBHOOK_GONE,
    Files,
    RemoteAccess,
    RemoteEvent,
    RemotePost,
    WebhookTarget,
)
from hearth.core.imports.foreign import ForeignChannel, ForeignMessage
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.imports.sanitize import as_timestamp_ms
from hearth.core.permissions import P
from hearth.net.outbound.discord.api import DiscordApi, DiscordRetryPolicy, JsonObject, as_object
from hearth.net.outbound.discord.bot import IMPORT_PERMISSIONS, compute_source_permissions
from hearth.net.outbound.discord.estimates import MESSAGES_ROUTE, PAGE_SIZE
from hearth.net.outbound.discord.gateway import DISCONNECTED, GAP, DiscordGateway
from hearth.net.outbound.discord.parsing import get_id, get_int, parse_as
from hearth.net.outbound.discord.source import (
    MEMBER_PAGE_SIZE,
    DiscordSource,
    get_user_id,
    paginate,
)

RETRIES = DiscordRetryPolicy(120.0, (0.1, 0.5), 900.0)
"""Few retries, because the bridge checks permissions again before it repeats a step."""

MAX_POST_WAIT_S = 2.5
"""A post or a rename waits no longer for its rate limit, because deletions queue behind it."""

GUILD_TTL_S, DISCONNECTED_GUILD_TTL_S = 60.0, 1.0
"""How long roles are cached, with and without the events that report their changes."""

_UNKNOWN_BAN, _THREAD_ARCHIVED, _THREAD_EXISTS = 10026, 50083, 160004
_WEBHOOK_ROUTE = "/webhooks/{}/{}"
_GAP_EVENTS = GAP, "GUILD_CREATE"
_ACCESS_EVENTS = "GUILD_ROLE_", "GUILD_UPDATE", "GUILD_MEMBER_UPDATE", "GUILD_DELETE"


class DiscordBridge(DiscordSource):
    """Implements `BridgeClient`."""

    def __init__(self, api: DiscordApi, token: str, guild_id: int) -> None:
        super().__init__(api, guild_id, RETRIES)
        api.retry_policy = RETRIES
        self.url, self.is_connected = api.site.url, False
        self.invite_url: str | None = None
        self._token = token
        self._guild_lock, self._guild_read_at, self._changed_at = asyncio.Lock(), -inf, -inf
        self._parents: dict[int, int] = {}
        """The channel that a channel or thread belongs to."""

    def current_id(self, offset_ms: int = 0) -> int:
        return raw_id(int((time() + self._api.clock_offset_s) * 1000) + offset_ms)

    async def listen(self, on_event: Callable[[RemoteEvent], Awaitable[None]]) -> None:
        await DiscordGateway(self._api, self._token, partial(self._translate, on_event)).run()

    async def _translate(
        self, on_event: Callable[[RemoteEvent], Awaitable[None]], name: str, data: JsonObject
    ) -> None:
        if name in (DISCONNECTED, "READY", "RESUMED"):
            self.is_connected = name != DISCONNECTED
        elif name != GAP and (data.get("guild_id") or data.get("id")) != str(self._guild_id):
            return
        elif name == "GUILD_MEMBER_UPDATE" and get_user_id(data) != self.bot_id:
            await on_event(RemoteEvent(member=self._parse_member(data)))
        elif name in ("GUILD_BAN_ADD", "GUILD_BAN_REMOVE"):
            member = BridgeMember(id=get_user_id(data), is_banned=name == "GUILD_BAN_ADD")
            await on_event(RemoteEvent(member=member, is_ban=True))
        elif name.startswith((*_GAP_EVENTS, *_ACCESS_EVENTS)):
            self._changed_at = monotonic()
            await on_event(RemoteEvent(has_gap=name in _GAP_EVENTS))
        elif name in ("CHANNEL_UPDATE", "CHANNEL_DELETE"):
            self._changed_at = monotonic()  # The cached guild says which channels the bot can read.
            await on_event(RemoteEvent(get_id(data)))
        elif name == "THREAD_UPDATE":
            await on_event(RemoteEvent(get_id(data, "parent_id"), get_id(data), is_updated=True))
        elif name == "THREAD_DELETE":
            await on_event(RemoteEvent(get_id(data, "parent_id"), get_id(data), has_gap=True))
        elif name.startswith(("MESSAGE_CREATE", "MESSAGE_UPDATE", "MESSAGE_DELETE")):
            stream_id = get_id(data, "channel_id")
            if channel_id := await self._find_parent(stream_id):
                await on_event(_message_event(RemoteEvent(channel_id, stream_id), name, data))

    async def _find_parent(self, id: int) -> int:
        if id in self._permissions:
            return id
        if id not in self._parents:
            with suppress(DiscordRejectedError):
                data = await self._api.get_object("/channels/{}", id)
                key = "parent_id" if "thread_metadata" in data else "id"
                self._parents[id] = get_int(data, key)
        return self._parents.get(id, 0)

    async def get_access(self, channel_id: int, *, fresh: bool = False) -> RemoteAccess:
        async with self._guild_lock:
            now, ttl_s = monotonic(), GUILD_TTL_S if self.is_connected else DISCONNECTED_GUILD_TTL_S
            if fresh or self._guild_read_at <= max(self._changed_at, now - ttl_s):
                await self.get_guild()
                self._guild_read_at = now
        self.invite_url = (
            f"{self.url}/oauth2/authorize?client_id={self._application_id}&scope=bot"
            f"&permissions={IMPORT_PERMISSIONS | BRIDGE_PERMISSIONS | P.SEND_MESSAGES}"
        )
        channel = self._parser.parse_channel(await self._api.get_object("/channels/{}", channel_id))
        guild = await self.get_cached_guild()
        bits = compute_source_permissions(guild, channel, self.bot_id, self._bot_roles)
        return RemoteAccess(guild, channel, bits)

    def get_permissions(self, access: RemoteAccess, user_id: int, roles: Sequence[int]) -> int:
        return compute_source_permissions(access.guild, access.channel, user_id, [*roles])

    async def get_member(self, user_id: int) -> BridgeMember | None:
        try:
            data = await self._api.get_object("/guilds/{}/members/{}", self._guild_id, user_id)
        except DiscordRejectedError as denied:
            if denied.status != 404:
                raise
            return None
        return self._parse_member(data)

    async def iter_member_states(self) -> AsyncIterator[BridgeMember]:
        route = "/guilds/{}/members"
        fetch = partial(self._api.get_list, route, self._guild_id, limit=MEMBER_PAGE_SIZE)
        async for page in paginate(fetch, get_user_id):
            for data in page:
                yield self._parse_member(data)

    def _parse_member(self, data: JsonObject) -> BridgeMember:
        until_ms = as_timestamp_ms(data.get("communication_disabled_until")) or 0
        roles = tuple(self._parser.parse_member(data).roles)
        return BridgeMember(id=get_user_id(data), roles=roles, timeout_until_ms=until_ms)

    async def may_be_banned(self, access: RemoteAccess, user_id: int) -> bool:
        try:
            if access.permissions & P.BAN_MEMBERS:
                await self._api.get_object("/guilds/{}/bans/{}", self._guild_id, user_id)
        except DiscordRejectedError as denied:
            return denied.code != _UNKNOWN_BAN
        except ImportSourceError as failure:
            if failure.reason != "two_factor_required":
                raise
        return True

    async def list_threads(self, channel_id: int, after: int) -> dict[int, int]:
        threads = await self._threads_since(channel_id, after)
        return {get_id(each): _last_id(each) for each in threads}

    async def list_titles(self, channel_id: int) -> dict[int, str]:
        threads = await self._threads_since(channel_id, 0)
        return {get_id(each): parse_as(str, each.get("name")) for each in threads}

    async def _threads_since(self, channel_id: int, after: int) -> list[JsonObject]:
        threads = await self._open_threads(channel_id)
        for kind in ("public", "private"):
            self._listed_ms[channel_id, kind] = raw_ms(after) if after else 0
        self._unread.clear()
        channel = (await self.get_access(channel_id)).channel
        async for page in self._channel_threads(channel):
            threads += (each for each in page if _last_id(each) > after)
        return threads

    async def _open_threads(self, channel_id: int) -> list[JsonObject]:
        threads = await self._active_threads()
        return [each for each in threads if get_int(each, "parent_id") == channel_id]

    async def get_thread(self, thread_id: int) -> ForeignChannel:
        data = await self._api.get_object("/channels/{}", thread_id)
        thread = self._parser.parse_thread(data)
        if thread.type == ChannelType.PRIVATE_THREAD:
            self._cache_channel(data)
            await self._fetch_thread_members(data)
            thread.member_ids = self._thread_members.pop(thread_id)[1]
        return thread

    async def rename_thread(self, thread_id: int, name: str | None) -> None:
        method, body = ("PATCH", {"name": name, "archived": False}) if name else ("DELETE", None)
        await self._api.request(
            method, "/channels/{}", (thread_id,), {}, body, max_wait_s=MAX_POST_WAIT_S
        )

    async def start_thread(self, channel: ForeignChannel, name: str, message_id: int) -> int:
        if message_id:
            try:
                route = f"{MESSAGES_ROUTE}/{{}}/threads"
                return get_id(
                    await self._api.post(route, channel.id, message_id, body={"name": name})
                )
            except DiscordRejectedError as denied:
                if denied.code == _THREAD_EXISTS:
                    return message_id
                if denied.code != UNKNOWN_MESSAGE:
                    raise
        for each in await self._open_threads(channel.id):
            is_ours = (get_int(each, "owner_id"), each.get("name")) == (self.bot_id, name)
            if is_ours and not each.get("last_message_id"):
                return get_id(each)
        is_text = channel.type == ChannelType.GUILD_TEXT
        kind = ChannelType.PUBLIC_THREAD if is_text else ChannelType.ANNOUNCEMENT_THREAD
        body = {"name": name, "type": int(kind)}
        return get_id(await self._create("/channels/{}/threads", channel.id, body))

    async def _create(self, route: str, channel_id: int, body: JsonObject) -> JsonObject:
        return as_object(await self._api.request("POST", route, (channel_id,), {}, body, once=True))

    async def read_page(
        self, stream_id: int, *, before: int = 0, after: int | None = None, with_marks: bool = False
    ) -> list[ForeignMessage]:
        query = {"before": before} if before else {} if after is None else {"after": after}
        data = await self._api.get_list(MESSAGES_ROUTE, stream_id, limit=PAGE_SIZE, **query)
        page = await self._parse_page(stream_id, sorted(data, key=get_id), with_marks=with_marks)
        if with_marks and any(message.pinned for message in page):
            times = await self._fetch_pin_times(stream_id)
            for message in page:
                message.pinned_at = times.get(message.id)
        return page

    async def read_on(self, stream_id: int, after: int) -> list[ForeignMessage]:
        while data := await self._fetch_page(stream_id, after):
            if page := await self._parse_page(stream_id, data, with_marks=False):
                return page
            after = get_id(data[-1])
        return []

    async def read_message(self, stream_id: int, message_id: int) -> ForeignMessage | None:
        try:
            data = await self._api.get_object(f"{MESSAGES_ROUTE}/{{}}", stream_id, message_id)
        except DiscordRejectedError as denied:
            if denied.code != UNKNOWN_MESSAGE:
                raise
            return None
        for message in await self._parse_page(stream_id, [data], with_marks=False):
            return message
        raise DiscordRejectedError(422)

    async def delete_message(self, stream_id: int, message_id: int) -> None:
        route = f"{MESSAGES_ROUTE}/{{}}"
        request = partial(self._api.request, "DELETE", route, (stream_id, message_id), {}, None)
        await self._request_unarchived(stream_id, request)

    async def react(self, stream_id: int, message_id: int, emoji: str) -> None:
        route = f"{MESSAGES_ROUTE}/{{}}/reactions/{{}}/@me"
        with suppress(DiscordRejectedError):
            await self._api.request("PUT", route, (stream_id, message_id, emoji), {}, None)

    async def open_webhook(self, channel_id: int) -> WebhookTarget:
        route = "/channels/{}/webhooks"
        ours = (
            each
            for each in await self._api.get_list(route, channel_id)
            if (get_int(each, "application_id"), each.get("name"))
            == (self._application_id, BRIDGE_NAME)
        )
        webhook = next(ours, None) or await self._create(route, channel_id, {"name": BRIDGE_NAME})
        return WebhookTarget(get_id(webhook), parse_as(str, webhook.get("token")))

    async def locate_webhook(self, target: WebhookTarget) -> int:
        webhook = await self._api.request(
            "GET", _WEBHOOK_ROUTE, target[:2], {}, None, max_wait_s=MAX_POST_WAIT_S
        )
        return get_id(as_object(webhook), "channel_id")

    async def delete_webhook(self, target: WebhookTarget) -> None:
        try:
            await self._api.request("DELETE", _WEBHOOK_ROUTE, target[:2], {}, None)
        except DiscordRejectedError as denied:
            if denied.code not in WEBHOOK_GONE:
                raise

    async def post(
        self, target: WebhookTarget, body: dict[str, Any], files: Files
    ) -> tuple[int, int]:
        query = {"wait": "true", **_thread_query(target)}
        sent = self._api.request(
            "POST",
            _WEBHOOK_ROUTE,
            target[:2],
            query,
            body,
            files,
            once=True,
            max_wait_s=MAX_POST_WAIT_S,
        )
        message = as_object(await sent)
        return get_id(message), get_id(message, "channel_id")

    async def read_post(self, target: WebhookTarget, message_id: int) -> RemotePost:
        return _parse_post(await self._request_post("GET", target, message_id))

    async def edit_post(
        self, target: WebhookTarget, message_id: int, body: dict[str, Any], files: Files
    ) -> RemotePost:
        return _parse_post(await self._request_post("PATCH", target, message_id, body, files))

    async def delete_post(self, target: WebhookTarget, message_id: int) -> None:
        await self._request_post("DELETE", target, message_id)

    async def _request_post(
        self,
        method: str,
        target: WebhookTarget,
        message_id: int,
        body: JsonObject | None = None,
        files: Files = (),
    ) -> object:
        route = f"{_WEBHOOK_ROUTE}/messages/{{}}"
        parts, query = (*target[:2], message_id), _thread_query(target)
        request = partial(self._api.request, method, route, parts, query, body, files)
        return await self._request_unarchived(target.thread_id, request)

    async def _request_unarchived(
        self, thread_id: int, request: Callable[[], Awaitable[object]]
    ) -> object:
        try:
            return await request()
        except DiscordRejectedError as denied:
            if denied.code != _THREAD_ARCHIVED:
                raise
            await self._api.request("PATCH", "/channels/{}", (thread_id,), {}, {"archived": False})
            return await request()


def _parse_post(response: object) -> RemotePost:
    data = as_object(response)
    edited_ms = as_timestamp_ms(data.get("edited_timestamp"))
    return RemotePost(parse_as(str, data.get("content")), raw_id(edited_ms) if edited_ms else 0)


def _message_event(event: RemoteEvent, name: str, data: JsonObject) -> RemoteEvent:
    if name == "MESSAGE_CREATE":
        return event._replace(new_id=get_id(data), webhook_id=get_int(data, "webhook_id") or None)
    ids = parse_as(list[int], data.get("ids") or [data.get("id")])
    if name == "MESSAGE_UPDATE":
        return event._replace(changed_ids=ids)
    return event._replace(deleted_ids=ids)


def _last_id(thread: JsonObject) -> int:
    return get_int(thread, "last_message_id") or get_id(thread)


def _thread_query(target: WebhookTarget) -> dict[str, int]:
    return {"thread_id": target.thread_id} if target.thread_id else {}
