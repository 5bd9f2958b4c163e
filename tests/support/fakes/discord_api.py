"""A fake of Discord's API and CDN, built from the published OpenAPI document.

Routes and query limits come from `conformance/facts.json`. It enforces rate limits and can inject
faults. `discord_cli.py` runs it for manual testing.
"""

import asyncio
import json
import secrets
from bisect import bisect_left, bisect_right
from collections import Counter, deque
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import (
    AbstractAsyncContextManager,
    AbstractContextManager,
    asynccontextmanager,
    contextmanager,
)
from functools import cache, partial
from html import escape
from itertools import cycle
from threading import Thread
from time import monotonic, time
from typing import Any, TypeVar

from aiohttp import web
from yarl import URL

from tests.support.samples import images
from tests.support.samples.discord_guild import (
    CATEGORY,
    EPOCH_MS,
    FACTS,
    FORUM,
    STAGE,
    VOICE,
    Object,
    SampleGuild,
    bits,
    build_object,
    sample,
    timestamp_of,
)

T = TypeVar("T")

CONTENT_INTENT, MEMBERS_INTENT = 1 << 19, 1 << 15

FAULTS = "error", "torn", "dropped", "empty", "short", "limited", "global", "page"
"""Status 500, half a reply, no reply, an empty and a short list, two 429s, and a proxy's 502."""

SHARED_BUCKETS = {"list_private_archived_threads": "list_public_archived_threads"}


class DiscordApiError(Exception):
    """A reply with one of Discord's errors."""

    def __init__(self, status: int, code: int, message: str, **more: Any) -> None:
        self.status, self.body = status, {"message": message, "code": code, **more}


def _id(item: Object) -> int:
    return int(item["id"])


@cache
def _image(path: str) -> bytes:
    if path.endswith(".gif"):
        return images.animation()
    return images.still("png", *((320, 320) if path.startswith("/stickers") else (64, 64)))


class FakeDiscord:
    """Discord with one community and one bot. Tests change its attributes at any time."""

    def __init__(self, community: SampleGuild) -> None:
        self.community = community
        self.guild_id = _id(community.guild)
        self.bot = community.users["importer"]
        self.url = self.files_url = ""
        self.token = f"c3RhbmQtaW4.{self.guild_id}.{secrets.token_hex(8)}"
        self.client_id, self.client_secret = self.bot["id"], "the-secret-of-the-stand-in"
        self.intents = CONTENT_INTENT | MEMBERS_INTENT
        self.limit, self.window_s, self.per_second = 50, 0.05, 10_000
        """Requests of one bucket in a window, and of all buckets in a second."""
        self.faults: Iterator[str | None] = iter(())
        """The faults of the next requests, for files too. None lets one pass."""
        self.before: Callable[[str, web.Request], None] = lambda operation, request: None
        """Called before each request to the API, with its operation.

        It can raise a `DiscordApiError`.
        """
        self.refused: set[int] = set()
        """Channels that answer with 403, whatever their overwrites say."""
        self.no_direct: set[int] = set()
        """Users who accept no direct messages."""
        self.searchable = True
        self.files_status = 200
        """The status of the file host for all files."""
        self.direct: list[tuple[int, str]] = []
        """The recipient and text of each direct message."""
        self.posted: list[tuple[int, Object]] = []
        """The channel and request body of each message that the bot has posted."""
        self.requests: Counter[str] = Counter()
        self.invalid = 0
        """Replies with status 401, 403 or 429."""
        self.violations: list[str] = []
        """Requests that broke a limit which the client knew, or that gave the token away."""
        self.replies: list[tuple[str, Any]] | None = None
        """If it is a list, it gets the operation and body of each good reply."""
        self._windows: dict[tuple[str, str], list[float]] = {}
        self._held: dict[tuple[str, str] | None, tuple[float, float]] = {}
        self._recent: deque[float] = deque()
        self._signature = secrets.token_hex(8)
        self._codes: dict[str, tuple[Object, str]] = {}
        self._bearers: dict[str, Object] = {}
        self._nonces: dict[str, Object] = {}
        self._last_id = 0
        self._channels = {channel["id"]: channel for channel in community.channels.values()}

    # For tests

    def settings(self) -> dict[str, str]:
        """Return the environment that points a server at this fake."""
        return {
            "HEARTH_IMPORTS_DISCORD_URL": self.url,
            "HEARTH_IMPORTS_DISCORD_FILES_URL": self.files_url,
            "HEARTH_IMPORTS_REQUESTS_PER_SECOND": str(self.per_second * 4 // 5),
        }

    def service(self, **options: Any) -> Any:
        """Return Hearth's Discord client, pointed at this fake."""
        from hearth.net.outbound.discord.service import DiscordService

        options = {"per_second": self.per_second * 4 // 5} | options
        return DiscordService(self.url, self.files_url, **options)

    def say(self, channel: str, content: str, author: str = "bob") -> int:
        """Add a message with the current time, and return its ID."""
        message = {"id": self._new_id(), "author": self.community.users[author], "content": content}
        self.community.history(channel).append(message)
        return _id(message)

    def revoke(self) -> str:
        """Reset the bot's token, and return the new one."""
        self.token = f"{self.token.rpartition('.')[0]}.{secrets.token_hex(8)}"
        return self.token

    def grant(self, permissions: int) -> None:
        """Give the bot's role these permissions. At first it is an administrator."""
        self.community.roles["importer"]["permissions"] = str(permissions)

    def expire_links(self) -> None:
        """Expire all attachment URLs issued so far."""
        self._signature = secrets.token_hex(8)

    def misbehave(self, every: int = 7) -> None:
        """Fail one request in `every`, cycling through all faults."""
        self.faults = cycle([item for fault in FAULTS for item in [None] * (every - 1) + [fault]])

    def code_for(self, name: str, redirect_uri: str) -> str:
        """Return the code with which a user comes back from the login page."""
        code = secrets.token_hex(8)
        self._codes[code] = self.community.users[name], redirect_uri
        return code

    # Routes

    def applications(self) -> tuple[web.Application, web.Application]:
        """Return the API and the file host."""
        api, files = web.Application(), web.Application()
        for name, facts in sorted(FACTS["operations"].items(), key=lambda item: item[1]["path"]):
            if hasattr(self, name):
                path = f"/api/v10{facts['path']}"
                api.router.add_route(facts["method"], path, partial(self._serve, name))
        api.router.add_post("/api/v10/oauth2/token", self._exchange)
        api.router.add_get("/oauth2/authorize", self._authorize)
        files.router.add_get("/{path:.*}", self._file)
        return api, files

    async def _serve(self, name: str, request: web.Request) -> web.StreamResponse:
        self.requests[name] += 1
        headers: dict[str, str] = {}
        try:
            self.before(name, request)
            fault = next(self.faults, None)
            shown = request.headers.get("Authorization", "")
            if name == "get_my_user" and shown in self._bearers:
                return web.json_response(self._own(self._bearers[shown]))
            if shown != f"Bot {self.token}":
                raise DiscordApiError(401, 0, "401: Unauthorized")
            if not request.headers.get("User-Agent", "").startswith("DiscordBot ("):
                raise DiscordApiError(403, 40333, "internal network error")
            self._count(name, request, headers, fault)
            arguments: Object = {**request.match_info, **_query(name, request)}
            if arguments.pop("guild_id", str(self.guild_id)) != str(self.guild_id):
                raise DiscordApiError(404, 10004, "Unknown Guild")
            if request.method == "POST":
                arguments["body"] = await request.json()
            value = getattr(self, name)(**arguments)
        except DiscordApiError as refusal:
            self.invalid += refusal.status in (401, 403, 429)
            return web.json_response(refusal.body, status=refusal.status, headers=headers)
        if self.replies is not None:
            self.replies.append((name, value))
        if fault in ("empty", "short"):
            value = _truncate_page(name, value, 0 if fault == "empty" else 2)
        status = 202 if name == "guild_search" and not self.searchable else 200
        headers["Content-Type"] = "application/json"
        return await _send(request, json.dumps(value).encode(), fault, status, headers)

    def _count(
        self, name: str, request: web.Request, headers: dict[str, str], fault: str | None
    ) -> None:
        """Count a request, and set the rate limit headers."""
        now, info = monotonic(), request.match_info
        bucket = SHARED_BUCKETS.get(name, name), info.get("channel_id") or info.get("guild_id", "")
        for key in (None, bucket):
            since, until = self._held.get(key, (0, 0))
            if since < now < until:
                self.violations.append(f"{name} came before the end of retry_after")
        self._recent.append(now)
        while self._recent[0] <= now - 1:
            self._recent.popleft()
        window = self._windows.get(bucket)
        if window is None or window[0] <= now:
            window = self._windows[bucket] = [now + self.window_s, 0]
        window[1] += 1
        headers["X-RateLimit-Bucket"] = bucket[0].encode().hex()
        headers["X-RateLimit-Limit"] = str(self.limit)
        headers["X-RateLimit-Remaining"] = str(max(self.limit - int(window[1]), 0))
        headers["X-RateLimit-Reset-After"] = f"{window[0] - now + 0.0005:.3f}"
        headers["X-RateLimit-Reset"] = f"{time() + window[0] - now:.3f}"
        flood, over = len(self._recent) > self.per_second, window[1] > self.limit
        if flood or over:
            self.violations.append(f"{name} broke the {'global' if flood else 'route'} limit")
        elif fault not in ("limited", "global"):
            return
        everywhere = flood or fault == "global"
        wait_s = 1.0 if flood else self.window_s
        # Requests of other buckets can be under way already.
        self._held[None if everywhere else bucket] = now + (0.5 if everywhere else 0), now + wait_s
        headers["Retry-After"] = str(int(wait_s) + 1)
        headers["X-RateLimit-Scope"] = "global" if everywhere else "user" if over else "shared"
        if everywhere:
            headers["X-RateLimit-Global"] = "true"
        extra = {"retry_after": wait_s, "global": everywhere}
        raise DiscordApiError(429, 0, "You are being rate limited.", **extra)

    async def _file(self, request: web.Request) -> web.StreamResponse:
        self.requests["file"] += 1
        if "Authorization" in request.headers or self.token in str(request.url):
            self.violations.append("the file host got a token")
        if self.files_status != 200:
            return web.Response(status=self.files_status)
        if "redirect" in request.query:
            raise web.HTTPFound(request.query["redirect"])
        files, signed = self.community.files, request.query.get("hm") == self._signature
        if request.path.removesuffix(".gif") + ".webp" in files:
            return web.Response(status=415)
        if request.path not in files or (request.path.startswith("/attachments") and not signed):
            return web.Response(status=404, text="This content is no longer available.")
        content = files[request.path]
        content = _image(request.path[:9] + request.path[-4:]) if content is None else content
        return await _send(request, content, next(self.faults, None), 200, {})

    async def _authorize(self, request: web.Request) -> web.Response:
        """Show a link for each user, which logs them in."""
        query = request.query
        if query.get("client_id") != self.client_id:
            return web.Response(status=400, text="Unknown Application")
        if query.get("scope") != "identify":
            return web.Response(text="The bot is in the community already.")
        back, state = query["redirect_uri"], query.get("state", "")
        links = [
            (URL(back) % {"code": self.code_for(name, back), "state": state}, name)
            for name in list(self.community.users)[:20]
        ]
        page = "".join(f'<p><a href="{escape(str(url))}">{name}</a>' for url, name in links)
        return web.Response(text=f"<title>Stand-in</title>{page}", content_type="text/html")

    async def _exchange(self, request: web.Request) -> web.Response:
        form = await request.post()
        if (form.get("client_id"), form.get("client_secret")) != (
            self.client_id,
            self.client_secret,
        ):
            return web.json_response({"error": "invalid_client"}, status=401)
        user, back = self._codes.pop(str(form.get("code")), (None, None))
        if user is None or back != form.get("redirect_uri"):
            return web.json_response({"error": "invalid_grant"}, status=400)
        token = secrets.token_hex(12)
        self._bearers[f"Bearer {token}"] = user
        extra = {"expires_in": 604800, "refresh_token": secrets.token_hex(12), "scope": "identify"}
        return web.json_response({"access_token": token, "token_type": "Bearer", **extra})

    # The operations, by their names in the description

    def get_my_user(self) -> Object:
        return self._own(self.bot)

    def get_my_application(self) -> Object:
        owner = self.community.users["ann"]
        fields = {"id": self.client_id, "name": "importer", "owner": owner, "flags": self.intents}
        return build_object("PrivateApplicationResponse", **fields, flags_new=str(self.intents))

    def list_my_guilds(self, **_: Any) -> list[Object]:
        if "importer" not in self.community.members:
            return []
        fields = {key: self.community.guild[key] for key in ("id", "name", "icon")}
        fields["approximate_member_count"] = len(self.community.members)
        return [build_object("MyGuildResponse", **fields, permissions=str(self._permissions()))]

    def get_guild(self, with_counts: bool = False) -> Object:
        self._require("")
        counts = {"approximate_member_count": len(self.community.members)} if with_counts else {}
        return self.community.guild | counts

    def list_guild_channels(self) -> list[Object]:
        self._require("")
        return [self._shown(c) for c in self._channels.values() if "thread_metadata" not in c]

    def get_guild_member(self, user_id: str) -> Object:
        for member in self.community.members.values():
            if member["user"]["id"] == user_id:
                return member
        raise DiscordApiError(404, 10007, "Unknown Member")

    def list_guild_members(self, after: int = 0, limit: int = 1) -> list[Object]:
        self._require("")
        if not self.intents & MEMBERS_INTENT:
            raise DiscordApiError(403, 50001, "Missing Access")
        return [m for m in self.community.members.values() if _id(m["user"]) > after][:limit]

    def list_guild_bans(self, after: int = 0, limit: int = 1000) -> list[Object]:
        self._require("ban")
        return [ban for ban in self.community.bans if _id(ban["user"]) > after][:limit]

    def get_active_guild_threads(self) -> Object:
        self._require("")
        active = [t for t in self._threads(archived=False) if self._permissions(t) & bits("view")]
        return build_object("ThreadsResponse", threads=[self._shown(thread) for thread in active])

    def list_public_archived_threads(self, channel_id: str, **query: Any) -> Object:
        return self._archived(self._channel(channel_id, "history"), (10, 11), **query)

    def list_private_archived_threads(self, channel_id: str, **query: Any) -> Object:
        channel = self._channel(channel_id, "history manage_threads")
        if channel["type"] != 0:
            raise DiscordApiError(400, 50024, "Cannot execute action on this channel type")
        return self._archived(channel, (12,), **query)

    def list_thread_members(
        self, channel_id: str, with_member: bool = False, after: int = 0, limit: int = 100
    ) -> list[Object]:
        self._channel(channel_id)
        return [
            {
                "id": channel_id,
                "user_id": u["id"],
                "join_timestamp": timestamp_of(channel_id),
                "flags": 0,
            }
            | ({"member": self.get_guild_member(u["id"])} if with_member else {})
            for u in self.community.joined[channel_id]
            if _id(u) > after
        ][:limit]

    def list_messages(
        self, channel_id: str, after: int | None = None, before: int = 1 << 64, limit: int = 50
    ) -> list[Object]:
        channel = self._channel(channel_id)
        if channel["type"] in (CATEGORY, FORUM):
            raise DiscordApiError(400, 50008, "Cannot send messages in a non-text channel")
        if not self._permissions(channel) & bits("history"):
            return []
        history = self.community.messages[channel_id]
        if after is None:
            page = history[: bisect_left(history, before, key=_id)][-limit:]
        else:
            start = bisect_right(history, after, key=_id)
            page = history[start : start + limit]
        return [self._message(channel_id, item) for item in reversed(page)]

    def list_pins(self, channel_id: str, before: str = "9", limit: int = 50) -> Object:
        self._channel(channel_id, "history")
        pinned = [item for item in self.community.messages[channel_id] if item.get("pinned")]
        items = [
            {
                "pinned_at": timestamp_of(item["id"], 1000),
                "message": self._message(channel_id, item),
            }
            for item in reversed(pinned)
        ]
        items = [item for item in items if item["pinned_at"] < before]
        return {"items": items[:limit], "has_more": len(items) > limit}

    def get_message(self, channel_id: str, message_id: str) -> Object:
        self._channel(channel_id, "history")
        history = self.community.messages[channel_id]
        place = bisect_left(history, int(message_id), key=_id)
        if place == len(history) or history[place]["id"] != message_id:
            raise DiscordApiError(404, 10008, "Unknown Message")
        return self._message(channel_id, history[place])

    def list_message_reactions_by_emoji(
        self, channel_id: str, message_id: str, emoji_name: str, type: int = 0, **query: int
    ) -> list[Object]:
        self.get_message(channel_id, message_id)
        if (message_id, emoji_name, type) not in self.community.reactors:
            raise DiscordApiError(400, 10014, "Unknown Emoji")
        return _users(self.community.reactors[message_id, emoji_name, type], **query)

    def get_answer_voters(
        self, channel_id: str, message_id: str, answer_id: str, **query: int
    ) -> Object:
        self.get_message(channel_id, message_id)
        return {"users": _users(self.community.voters[message_id, int(answer_id)], **query)}

    def guild_search(self, **_: Any) -> Object:
        if not self.searchable:
            return {
                "message": "Not ready",
                "code": 110000,
                "documents_indexed": 0,
                "retry_after": 2,
            }
        readable = [c for c in self._channels.values() if self._permissions(c) & bits("history")]
        total = sum(len(self.community.messages[item["id"]]) for item in readable)
        return build_object("GuildSearchResponse", total_results=total)

    def create_dm(self, body: Object) -> Object:
        for user in self.community.users.values():
            if user["id"] == str(body["recipient_id"]):
                return build_object(
                    "PrivateChannelResponse", id=user["id"], type=1, recipients=[user]
                )
        raise DiscordApiError(400, 50033, "Invalid Recipient(s)")

    def create_message(self, channel_id: str, body: Object) -> Object:
        if body.get("enforce_nonce") and body["nonce"] in self._nonces:
            return self._nonces[body["nonce"]]
        if not 1 <= len(body["content"]) <= 2000:
            raise DiscordApiError(400, 50035, "Invalid Form Body")
        message = {"id": self._new_id(), "author": self.bot, "content": body["content"]}
        if channel_id in self._channels or channel_id not in map(str, self._user_ids()):
            self._channel(channel_id, "send")
            self.community.messages[channel_id].append(message)
            self.posted.append((int(channel_id), body))
        elif int(channel_id) in self._user_ids(members=True) - self.no_direct:
            self.direct.append((int(channel_id), body["content"]))
        else:
            raise DiscordApiError(403, 50007, "Cannot send messages to this user")
        shown = self._nonces[body.get("nonce", "")] = self._message(channel_id, message)
        return shown

    # Their parts

    def _user_ids(self, members: bool = False) -> set[int]:
        it = self.community
        return {it.id(name) for name in (it.members if members else it.users)}

    def _new_id(self) -> str:
        self._last_id = max(self._last_id + 1, (int(time() * 1000) - EPOCH_MS) << 22)
        return str(self._last_id)

    def _own(self, user: Object) -> Object:
        return build_object(
            "UserPIIResponse", **{k: v for k, v in user.items() if k != "primary_guild"}
        )

    def _permissions(self, channel: Object | None = None) -> int:
        """Return what the bot may do. It has one role."""
        roles = [self.community.roles[name] for name in ("@everyone", "importer")]
        granted = int(roles[0]["permissions"]) | int(roles[1]["permissions"])
        if granted & bits("administrator"):
            return (1 << 53) - 1
        if channel is None:
            return granted
        if "thread_metadata" in channel:
            granted = self._permissions(self._channels[channel["parent_id"]])
            return granted if channel["type"] != 12 or granted & bits("manage_threads") else 0
        rules = {overwrite["id"]: overwrite for overwrite in channel["permission_overwrites"]}
        for rule in filter(None, (rules.get(item["id"]) for item in (*roles, self.bot))):
            granted = granted & ~int(rule["deny"]) | int(rule["allow"])
        return granted if granted & bits("view") else 0

    def _require(self, needed: str, channel: Object | None = None) -> None:
        if "importer" not in self.community.members:
            raise DiscordApiError(403, 50001, "Missing Access")
        if bits(needed) & ~self._permissions(channel):
            raise DiscordApiError(403, 50013, "Missing Permissions")

    def _channel(self, channel_id: str, needed: str = "") -> Object:
        channel = self._channels.get(channel_id)
        if channel is None or channel["name"] not in self.community.channels:
            raise DiscordApiError(404, 10003, "Unknown Channel")
        if int(channel_id) in self.refused:
            raise DiscordApiError(403, 50001, "Missing Access")
        voice = channel["type"] in (VOICE, STAGE)
        self._require(f"view {needed} {'connect' if voice else ''}", channel)
        return channel

    def _shown(self, channel: Object) -> Object:
        history = self.community.messages[channel["id"]]
        shown = channel | {"last_message_id": history[-1]["id"] if history else None}
        if "thread_metadata" in channel:
            shown["member_count"] = min(len(self.community.joined[channel["id"]]), 50)
            shown["message_count"] = shown["total_message_sent"] = len(history) - 1
        return shown

    def _threads(self, *, archived: bool) -> list[Object]:
        threads = (channel for channel in self._channels.values() if "thread_metadata" in channel)
        return [thread for thread in threads if thread["thread_metadata"]["archived"] == archived]

    def _archived(
        self, channel: Object, kinds: tuple[int, ...], before: str = "9", limit: int = 50
    ) -> Object:
        def closed(thread: Object) -> str:
            return thread["thread_metadata"]["archive_timestamp"]

        found = [t for t in self._threads(archived=True) if t["parent_id"] == channel["id"]]
        found = [t for t in found if t["type"] in kinds and closed(t) < before]
        page = [self._shown(item) for item in sorted(found, key=closed, reverse=True)[:limit]]
        return build_object("ThreadsResponse", threads=page, has_more=len(found) > limit)

    def _message(self, channel_id: str, message: Object) -> Object:
        shown = build_object(
            "MessageResponse", channel_id=channel_id, timestamp=timestamp_of(message["id"])
        )
        shown |= message
        if not self.intents & CONTENT_INTENT:
            shown.pop("poll", None)
            return shown | {"content": "", "attachments": [], "embeds": []}
        if copies := shown.get("message_snapshots"):
            shown["message_snapshots"] = [{"message": self._linked(c["message"])} for c in copies]
        return self._linked(shown)

    def _linked(self, message: Object) -> Object:
        embeds = [
            embed | {"image": self._signed(embed["image"])} if "image" in embed else embed
            for embed in message["embeds"]
        ]
        files = [self._signed(attachment) for attachment in message["attachments"]]
        return message | {"attachments": files, "embeds": embeds}

    def _signed(self, file: Object) -> Object:
        query = {"ex": f"{int(time()) + 86400:x}", "is": f"{int(time()):x}", "hm": self._signature}
        url = str(URL(self.files_url).with_path(file["url"]).with_query(query))
        return file | {"url": url, "proxy_url": url}


def _users(users: list[Object], after: int = 0, limit: int = 25) -> list[Object]:
    return [user for user in users if _id(user) > after][:limit]


def _query(name: str, request: web.Request) -> Object:
    """Return the query of a request, after comparing it with the description."""
    facts, query = FACTS["schemas"].get(f"{name}.query", {}), {}
    for key, text in request.query.items():
        kind, limits = facts.get("optional", {}).get(key), facts.get("limits", {}).get(key, {})
        number = kind == "integer" or limits.get("format") == "snowflake"
        value = int(text) if number and text.isdecimal() else text
        fits = not number or limits.get("minimum", 0) <= int(text) <= limits.get("maximum", 1 << 64)
        if kind is None or not fits or value not in limits.get("enum", [value]):
            raise DiscordApiError(400, 50035, "Invalid Form Body")
        query[key] = text == "true" if kind == "boolean" else value
    return query


def _truncate_page(name: str, value: Any, length: int) -> Any:
    """Return the start of a page, if the operation has pages."""
    if name == "list_messages":
        return value[len(value) - min(length, len(value)) :]
    if name.endswith("archived_threads") and len(value["threads"]) > length:
        return value | {"threads": value["threads"][:length], "has_more": True}
    paged = isinstance(value, list) and name not in ("list_guild_channels", "list_my_guilds")
    return value[:length] if paged else value


async def _send(
    request: web.Request, content: bytes, fault: str | None, status: int, headers: dict[str, str]
) -> web.StreamResponse:
    if fault == "error":
        return web.json_response({"message": "500: Internal Server Error", "code": 0}, status=500)
    if fault == "page":
        return web.Response(status=502, text="<h1>Bad gateway</h1>", content_type="text/html")
    if fault not in ("torn", "dropped"):
        return web.Response(status=status, body=content, headers=headers)
    response = web.StreamResponse(headers=headers | {"Content-Length": str(len(content))})
    if fault == "torn":
        await response.prepare(request)
        await response.write(content[: len(content) // 2])
    if request.transport is not None:
        request.transport.close()
    return response


@asynccontextmanager
async def fake_discord(
    community: SampleGuild | None = None, port: int = 0
) -> AsyncIterator[FakeDiscord]:
    """Serve a community on two ports of this machine, in the current event loop."""
    discord = FakeDiscord(community or sample())
    runners = [web.AppRunner(item, access_log=None) for item in discord.applications()]
    try:
        for runner, number in zip(runners, (port, port and port + 1), strict=True):
            await runner.setup()
            await web.TCPSite(runner, "127.0.0.1", number).start()
        discord.url, discord.files_url = (f"http://127.0.0.1:{r.addresses[0][1]}" for r in runners)
        yield discord
    finally:
        for runner in runners:
            await runner.cleanup()


def fake_discord_thread(
    community: SampleGuild | None = None,
) -> AbstractContextManager[FakeDiscord]:
    """Serve a community from a thread, for fixtures of a module and for tests that block."""
    return serve_in_thread(fake_discord(community))


@contextmanager
def serve_in_thread(served: AbstractAsyncContextManager[T]) -> Iterator[T]:
    """Enter a context in the event loop of a new thread."""
    loop = asyncio.new_event_loop()
    thread = Thread(target=loop.run_forever)
    thread.start()
    try:
        yield asyncio.run_coroutine_threadsafe(served.__aenter__(), loop).result()
    finally:
        try:
            asyncio.run_coroutine_threadsafe(served.__aexit__(None, None, None), loop).result()
        finally:
            loop.call_soon_threadsafe(loop.stop)
            thread.join()
            loop.close()
