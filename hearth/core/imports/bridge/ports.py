"""The interface to the Discord side of a bridge."""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import Any, NamedTuple, Protocol

from hearth.core.imports.bridge.models import BridgeMember
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignMessage
from hearth.core.imports.ports import ImportSource
from hearth.core.permissions import P

REQUIRED_PERMISSIONS = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY | P.MANAGE_WEBHOOKS
BRIDGE_PERMISSIONS = (
    REQUIRED_PERMISSIONS
    | P.CREATE_PUBLIC_THREADS
    | P.SEND_MESSAGES_IN_THREADS
    | P.MANAGE_THREADS
    | P.MANAGE_MESSAGES
    | P.ADD_REACTIONS
    | P.BAN_MEMBERS
)

UNKNOWN_CHANNEL, UNKNOWN_MESSAGE, TOO_MANY_WEBHOOKS = 10003, 10008, 30007
WEBHOOK_GONE = 10015, 50027

MIN_FULL_PAGE = 50
"""A page of this length may be followed by more. Unreadable messages shorten a full one."""

Files = Sequence[tuple[str, bytes]]


class RemoteAccess(NamedTuple):
    """A remote channel as it is now, and the bot's permissions in it."""

    guild: ForeignGuild
    channel: ForeignChannel
    permissions: int


class WebhookTarget(NamedTuple):
    """A webhook, and the thread that it acts in."""

    id: int
    token: str
    thread_id: int = 0


class RemotePost(NamedTuple):
    """A webhook's message, with the time of its last edit as an ID, or 0."""

    content: str
    edited_id: int


class RemoteEvent(NamedTuple):
    """A hint to read a channel or thread again. Without a channel, permissions may have changed."""

    channel_id: int = 0
    stream_id: int = 0
    changed_ids: Sequence[int] = ()
    webhook_id: int | None = None
    """The webhook that posted a new message."""
    has_gap: bool = False
    """Whether any message may have changed without an event."""
    new_id: int = 0
    deleted_ids: Sequence[int] = ()
    is_updated: bool = False
    """Whether the thread itself has changed."""
    member: BridgeMember | None = None
    """A member whose roles or timeout have changed. Such an event names no channel."""
    is_ban: bool = False
    """Whether only `member.is_banned` is known."""


class BridgeClient(ImportSource, Protocol):
    """One guild on Discord. Methods raise `ImportSourceError` or `DiscordRejectedError`."""

    url: str
    bot_id: int
    invite_url: str | None
    is_connected: bool

    def current_id(self, offset_ms: int = 0) -> int:
        """Return the ID that Discord would generate now, by its own clock."""
        ...

    async def listen(self, on_event: Callable[[RemoteEvent], Awaitable[None]]) -> None:
        """Stay connected to the gateway until canceled."""
        ...

    async def get_access(self, channel_id: int, *, fresh: bool = False) -> RemoteAccess:
        """Fetch a channel's current permissions. Unless `fresh` is set, roles may be cached."""
        ...

    async def get_cached_guild(self) -> ForeignGuild:
        """Return the guild as it was last fetched."""
        ...

    def get_permissions(self, access: RemoteAccess, user_id: int, roles: Sequence[int]) -> int:
        """Return the permissions of a user with these roles, or for 0, of the roles alone."""
        ...

    async def get_member(self, user_id: int) -> BridgeMember | None:
        """Fetch a member, unless they have left."""
        ...

    def iter_member_states(self) -> AsyncIterator[BridgeMember]:
        """Yield all members with their roles and timeouts."""
        ...

    async def may_be_banned(self, access: RemoteAccess, user_id: int) -> bool:
        """Return False only if Discord says that a user isn't banned."""
        ...

    async def list_threads(self, channel_id: int, after: int) -> dict[int, int]:
        """Return the last message ID of each thread that has been open since an ID."""
        ...

    async def list_titles(self, channel_id: int) -> dict[int, str]:
        """Return the title of each thread, even an archived one."""
        ...

    async def get_thread(self, thread_id: int) -> ForeignChannel:
        """Fetch a thread, and if it is private, its members."""
        ...

    async def rename_thread(self, thread_id: int, name: str | None) -> None:
        """Rename a thread, or delete it if `name` is None. Raises `RateLimitedError`."""
        ...

    async def start_thread(self, channel: ForeignChannel, name: str, message_id: int) -> int:
        """Start a public thread, on a message unless that is 0. Safe to repeat."""
        ...

    async def read_page(
        self, stream_id: int, *, before: int = 0, after: int | None = None, with_marks: bool = False
    ) -> list[ForeignMessage]:
        """Return up to 100 messages, oldest first. Marks are who reacted or voted, and pins."""
        ...

    async def read_on(self, stream_id: int, after: int) -> list[ForeignMessage]:
        """Like `read_page`, but with the import's checks that an empty page is the end."""
        ...

    async def read_message(self, stream_id: int, message_id: int) -> ForeignMessage | None:
        """Return a message, or None if Discord says that it was deleted."""
        ...

    async def delete_message(self, stream_id: int, message_id: int) -> None:
        """Delete a message as the bot."""
        ...

    async def react(self, stream_id: int, message_id: int, emoji: str) -> None:
        """Add a reaction, if the bot may."""
        ...

    async def open_webhook(self, channel_id: int) -> WebhookTarget:
        """Return the bridge's webhook in a channel, and create it if there is none."""
        ...

    async def locate_webhook(self, target: WebhookTarget) -> int:
        """Fetch the ID of the channel in which a webhook posts now."""
        ...

    async def delete_webhook(self, target: WebhookTarget) -> None:
        """Delete a webhook, unless it is gone."""
        ...

    async def post(
        self, target: WebhookTarget, body: dict[str, Any], files: Files
    ) -> tuple[int, int]:
        """Post once, and return the IDs of the message and of its channel or thread.

        Raises `RateLimitedError` rather than wait for long. After any other `ImportSourceError`,
        the message may exist.
        """
        ...

    async def read_post(self, target: WebhookTarget, message_id: int) -> RemotePost:
        """Fetch a webhook's message. The bot needs no access to its channel."""
        ...

    async def edit_post(
        self, target: WebhookTarget, message_id: int, body: dict[str, Any], files: Files
    ) -> RemotePost:
        """Edit a webhook's message."""
        ...

    async def delete_post(self, target: WebhookTarget, message_id: int) -> None:
        """Delete a webhook's message."""
        ...
