"""An in-memory `BridgeClient`. A test can act, or raise an error, before any of its requests."""

from collections import defaultdict, deque
from collections.abc import Awaitable, Callable, Sequence
from copy import deepcopy
from datetime import UTC, datetime
from typing import Any

from hearth.core.ids import MAX_ID, created_ms, first_id
from hearth.core.imports.bridge.models import BridgeMember
from hearth.core.imports.bridge.ports import (
    BRIDGE_PERMISSIONS,
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    Files,
    RemoteAccess,
    RemoteEvent,
    RemotePost,
    WebhookTarget,
)
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignMessage, ForeignUser
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.permissions import P
from hearth.net.outbound.discord.bot import compute_source_permissions
from tests.support.actions.app import FakeClock
from tests.support.actions.fake_source import EVE, NEWS, OLD, TALK, FakeSource

BOT, WEBHOOK = OLD + 50, OLD + 51

DOWN = ImportSourceError("source_unreachable")
DENIED = DiscordRejectedError(403, 50013)
GONE = DiscordRejectedError(404, UNKNOWN_CHANNEL)

Hook = Exception | Callable[[], Awaitable[object]] | None


class FakeBridge(FakeSource):
    """`TALK` is a text channel, and `NEWS` a forum."""

    url, bot_id, invite_url, is_connected = "https://discord.test", BOT, None, True

    def __init__(self, clock: FakeClock) -> None:
        super().__init__()
        self._clock = clock
        self._hooks = defaultdict[str, deque[Hook]](deque)
        self.said = defaultdict(list)
        self.channel(NEWS).type = 15
        self.permissions = BRIDGE_PERMISSIONS
        self.members = {EVE: BridgeMember(id=EVE)}
        self.edited_ids: dict[int, int] = {}
        self.bodies: list[dict[str, Any]] = []
        self.refused: list[int] = []
        self.has_webhook = False
        self.webhook_id = WEBHOOK
        self.webhook_channel_id = 0
        self.notify: Callable[[RemoteEvent], None] = lambda _: None

    def before(self, request: str, *hooks: Hook) -> None:
        """Queue one hook for each of the next calls. `response` follows a post or an edit."""
        self._hooks[request].extend(hooks)

    async def _enter(self, request: str) -> None:
        hook = self._hooks[request].popleft() if self._hooks[request] else None
        if isinstance(hook, Exception):
            raise hook.with_traceback(None)
        if hook:
            await hook()

    def make_id(self) -> int:
        """Let a moment pass, and return a new ID."""
        self._clock.seconds += 0.01
        return self.current_id() + (1 << 20)

    def channel(self, id: int) -> ForeignChannel:
        """Return a channel or thread."""
        for each in (*self.community.channels, *self.side):
            if each.id == id:
                return each
        raise GONE.with_traceback(None)

    def write(self, text: str, stream_id: int = TALK, **more: Any) -> ForeignMessage:
        """Add a message, by default from eve."""
        fields = {"id": self.make_id(), "author": ForeignUser(id=EVE, username="eve")} | more
        message = ForeignMessage(content=text, **fields)
        self.said[stream_id].append(message)
        self.notify(RemoteEvent(0, stream_id, new_id=message.id, webhook_id=message.webhook_id))
        return message

    def write_as_webhook(self, text: str, stream_id: int = TALK, **more: Any) -> ForeignMessage:
        """Add a message from the bridge's webhook."""
        author = ForeignUser(id=self.webhook_id, username="Hearth")
        return self.write(text, stream_id, author=author, webhook_id=self.webhook_id, **more)

    def remove_webhook(self) -> None:
        """Delete the webhook. Its successor gets another ID."""
        self.has_webhook = False
        self.webhook_id += 1

    def remove(self, id: int, stream_id: int = TALK) -> None:
        """Delete a message."""
        self.said[stream_id] = [each for each in self.said[stream_id] if each.id != id]
        self.notify(RemoteEvent(0, stream_id, deleted_ids=[id]))

    def add_thread(self, name: str, **more: Any) -> ForeignChannel:
        """Add a thread, by default a public one of eve in `TALK`."""
        fields = {"id": self.make_id(), "type": 11, "parent_id": TALK, "owner_id": EVE} | more
        self.side.append(ForeignChannel(name=name, **fields))
        return self.side[-1]

    def texts(self, stream_id: int = TALK) -> list[str]:
        """Return a stream's texts, without the bridge's notices."""
        return [each.content for each in self.said[stream_id] if " bridge" not in each.content]

    def _find(self, stream_id: int, id: int) -> Any:
        return next((each for each in self.said[stream_id] if each.id == id), None)

    def _require_webhook(self, target: WebhookTarget) -> None:
        if target.id != self.webhook_id:
            raise DiscordRejectedError(404, 10015)

    def _find_post(self, target: WebhookTarget, id: int) -> Any:
        self._require_webhook(target)
        message = self._find(target.thread_id or self.webhook_channel_id, id)
        if message is None or message.webhook_id != target.id:
            raise DiscordRejectedError(404, UNKNOWN_MESSAGE)
        return message

    def current_id(self, offset_ms: int = 0) -> int:
        return first_id(int(self._clock.wall() * 1000) + offset_ms)

    async def get_access(self, channel_id: int, *, fresh: bool = False) -> RemoteAccess:
        await self._enter("get_access")
        return RemoteAccess(self.community, deepcopy(self.channel(channel_id)), self.permissions)

    async def get_cached_guild(self) -> ForeignGuild:
        await self._enter("get_cached_guild")
        return self.community

    def get_permissions(self, access: RemoteAccess, user_id: int, roles: Sequence[int]) -> int:
        return compute_source_permissions(access.guild, access.channel, user_id, [*roles])

    async def get_member(self, user_id: int) -> BridgeMember | None:
        return self.members.get(user_id)

    async def list_threads(self, channel_id: int, after: int) -> dict[int, int]:
        ids = [each.id for each in self.side if each.parent_id == channel_id]
        return {id: max((each.id for each in self.said[id]), default=id) for id in ids}

    async def list_titles(self, channel_id: int) -> dict[int, str]:
        return {each.id: each.name for each in self.side if each.parent_id == channel_id}

    async def get_thread(self, thread_id: int) -> ForeignChannel:
        await self._enter("get_thread")
        return self.channel(thread_id)

    async def rename_thread(self, thread_id: int, name: str | None) -> None:
        await self._enter("rename_thread")
        if name is None:
            self.side.remove(self.channel(thread_id))
            self.said.pop(thread_id, None)
        else:
            self.channel(thread_id).name = name

    async def start_thread(self, channel: ForeignChannel, name: str, message_id: int) -> int:
        for each in self.side:
            if each.id == message_id or (each.name == name and not self.said[each.id]):
                return each.id
        return self.add_thread(name, id=message_id or self.make_id(), owner_id=BOT).id

    async def read_page(
        self, stream_id: int, *, before: int = 0, after: int | None = None, with_marks: bool = False
    ) -> list[ForeignMessage]:
        await self._enter("read_page")
        messages = self.said[self.channel(stream_id).id]
        page = [each for each in messages if (after or 0) < each.id < (before or MAX_ID)]
        return page[-100:] if after is None else page[:100]

    async def read_on(self, stream_id: int, after: int) -> list[ForeignMessage]:
        await self._enter("read_on")
        return await self.read_page(stream_id, after=after)

    async def read_message(self, stream_id: int, message_id: int) -> ForeignMessage | None:
        return self._find(stream_id, message_id)

    async def delete_message(self, stream_id: int, message_id: int) -> None:
        if not self.permissions & P.MANAGE_MESSAGES:
            raise DENIED.with_traceback(None)
        self.remove(message_id, stream_id)

    async def react(self, stream_id: int, message_id: int, emoji: str) -> None:
        self.refused.append(message_id)

    async def open_webhook(self, channel_id: int) -> WebhookTarget:
        await self._enter("open_webhook")
        self.has_webhook = True
        self.webhook_channel_id = channel_id
        return WebhookTarget(self.webhook_id, "secret")

    async def locate_webhook(self, target: WebhookTarget) -> int:
        self._require_webhook(target)
        return self.webhook_channel_id

    async def delete_webhook(self, target: WebhookTarget) -> None:
        await self._enter("delete_webhook")
        self.has_webhook = False

    async def post(
        self, target: WebhookTarget, body: dict[str, Any], files: Files
    ) -> tuple[int, int]:
        await self._enter("post")
        self.bodies.append(body)
        id, stream_id = self.make_id(), target.thread_id or self.webhook_channel_id
        if "thread_name" in body:
            stream_id = self.add_thread(
                body["thread_name"], id=id, parent_id=stream_id, owner_id=BOT
            ).id
        self.write_as_webhook(body["content"], stream_id, id=id)
        await self._enter("response")
        return id, stream_id

    async def read_post(self, target: WebhookTarget, message_id: int) -> RemotePost:
        message = self._find_post(target, message_id)
        return RemotePost(message.content, self.edited_ids.get(message_id, 0))

    async def edit_post(
        self, target: WebhookTarget, message_id: int, body: dict[str, Any], files: Files
    ) -> RemotePost:
        await self._enter("edit_post")
        post = self._find_post(target, message_id)
        self.edited_ids[message_id] = self.make_id()
        edited_at = datetime.fromtimestamp(created_ms(self.edited_ids[message_id]) / 1000, UTC)
        post.content, post.edited_timestamp = body["content"], edited_at.isoformat()
        await self._enter("response")
        return await self.read_post(target, message_id)

    async def delete_post(self, target: WebhookTarget, message_id: int) -> None:
        await self._enter("delete_post")
        self._find_post(target, message_id)
        self.remove(message_id, target.thread_id or self.webhook_channel_id)
