"""A session as it is saved, or sent to another process."""

from typing import Protocol

from msgspec import Struct

from hearth.core.users.presence import PresencePut, Status
from hearth.core.users.subscriptions import Focus
from hearth.net.gateway.member_lists.tracker import SubscriptionState
from hearth.net.gateway.session import Session


class SavedSession(Struct, array_like=True):
    """One session: its own values, and the indices of its events."""

    id: str
    user_id: int
    token: bytes
    intents: int
    bot: bool
    shard: tuple[int, int] | None
    client: str
    base: int
    sent: int
    events: list[int]
    guilds: list[int]
    large_threshold: int = 50
    presence: PresencePut | None = None
    present: bool = False
    follows: dict[int, SubscriptionState] = {}
    focus: Focus | None = None
    marks: dict[int, int] | None = None
    """The channels whose unread marks were still unsent, with their guilds. None if unknown."""
    has_dropped: bool = False
    """Whether the client lost its connection, as opposed to being asked to reconnect."""
    confirms: bool = False
    batches_presences: bool = False
    saved_status: Status | None = None


class RemainingRecords(Protocol):
    """The parts of saved sessions that aren't restored yet: a `Restoration`."""

    def missing_guilds(self, session: Session) -> list[int]: ...
    def complete_dump(self, session: Session, dump: SavedSession) -> None: ...
    async def prepare_focus(self, session: Session, focus: Focus) -> None: ...
