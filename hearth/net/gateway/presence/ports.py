"""The parts of `Hub` that presence uses."""

from typing import Protocol

from hearth.net.gateway.audience import EventRouter
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.focus.filter import FocusFilter
from hearth.net.gateway.member_lists.subscriptions import SubscriptionManager
from hearth.net.gateway.pending_sessions import PendingSessionRegistry
from hearth.net.gateway.pump import WritePump
from hearth.net.gateway.session import Session
from hearth.runtime.runtime import Runtime


class SessionHub(Protocol):
    """A process's sessions, and the ways to reach them."""

    runtime: Runtime
    sessions: dict[str, Session]
    guilds: dict[int, GuildSessions]
    by_user: dict[int, tuple[Session, ...]]
    detached: dict[Session, bool]
    pending_sessions: PendingSessionRegistry
    subscriptions: SubscriptionManager
    focus: FocusFilter
    router: EventRouter
    pump: WritePump

    def guild_ids(self, session: Session) -> list[int]:
        """Return a session's guilds."""
        ...
