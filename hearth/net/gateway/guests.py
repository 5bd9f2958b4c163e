"""Routes a guild's events to its guests.

Their sessions are in none of `GuildSessions.cohorts`, so no other fan-out can reach them. All that
they get is rendered from a `GuestView`.
"""

from collections.abc import Callable, Iterable
from typing import Any

import msgspec

from hearth.core.events.base import Event
from hearth.core.guilds.events import (
    ChannelCreate,
    ChannelDelete,
    ChannelUpdate,
    GuildRoleUpdate,
    GuildUpdate,
)
from hearth.core.guilds.guest_view import GuestView
from hearth.core.guilds.members import member_object
from hearth.core.guilds.models import Snapshot
from hearth.core.serialization import timestamp
from hearth.core.visibility import VisibilityIndex
from hearth.core.voice.events import VoiceStateUpdate
from hearth.core.voice.models import voice_state_object
from hearth.net.gateway.ready_guild import channel_fields, channel_heads, guild_fields
from hearth.net.gateway.session import Cohort, Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime


class _Context(Aggregate):
    """Stands in for the guild while a guest's events are rendered."""

    def __init__(self, runtime: Runtime, view: GuestView) -> None:
        super().__init__(runtime, view.guest.guild_id)
        self.view, self.snapshot = view, view.snapshot

    def last_id(self, channel_id: int) -> int | None:
        last_id = super().last_id(channel_id)
        return last_id if last_id and last_id >= self.view.guest.first_message_id else None

    def last_pin_ms(self, channel_id: int) -> int | None:
        return None


class GuestCohort(Cohort):
    """One guest's session. To the rest of the gateway, it sees no channel."""

    def __init__(
        self,
        runtime: Runtime,
        send: Callable[[Session, Payload], None],
        session: Session,
        snapshot: Snapshot,
        visibility: VisibilityIndex,
    ) -> None:
        super().__init__(visibility.guild_id, session, (), session.user_id, visibility)
        self.visible = self.readable = 0
        self._runtime, self._send, self._session = runtime, send, session
        self._context = _Context(runtime, GuestView(snapshot, snapshot.members[self.user_id]))

    def render_guild(self) -> dict[str, Any]:
        """Return the guild for READY and GUILD_CREATE."""
        context, view = self._context, self._context.view
        snapshot, members = view.snapshot, view.snapshot.members
        channel_ids = [*snapshot.channels]
        return {
            **guild_fields(snapshot),
            **channel_fields(snapshot, channel_ids, channel_heads(context, channel_ids)),
            "joined_at": timestamp(view.guest.joined_at_ms),
            "large": False,
            "member_count": len(members),
            "members": [member_object(member, context.user(i)) for i, member in members.items()],
            "voice_states": [
                voice_state_object(state, members.get(user_id))
                for user_id, state in snapshot.voice_states.items()
            ],
            "presences": [],
            "threads": [],
        }

    def update(self, snapshot: Snapshot) -> None:
        """Follow a commit, and send the differences between the old view and the new one."""
        before, after = self._context.view, GuestView(snapshot, snapshot.members[self.user_id])
        self._context = _Context(self._runtime, after)
        for event in _diff_views(before, after):
            self.send(event)

    def route(self, event: Event) -> None:
        """Send the part of a guild's event that the guest may see, if any."""
        if reduced := self._context.view.reduce_event(event):
            self.send(reduced)

    def send(self, event: Event) -> None:
        """Send an event that has nothing from outside the view."""
        d = event.data(self._context)
        is_removal = isinstance(event, VoiceStateUpdate) and event.by_moderator
        if is_removal and event.user_id == self.user_id:
            d = {**msgspec.to_builtins(d), "by_moderator": True}
        self._send(self._session, Payload.from_json(event.name, msgspec.json.encode(d)))


def _diff_views(before: GuestView, after: GuestView) -> Iterable[Event]:
    if before.snapshot.guild != after.snapshot.guild:
        yield GuildUpdate()
    if before.role != after.role:
        yield GuildRoleUpdate(after.role)
    if before.channel and not after.channel:
        for state in before.snapshot.voice_states.values():
            if state.user_id != before.guest.user_id:  # Their own disconnection follows.
                yield VoiceStateUpdate(state, gone=True)
        yield ChannelDelete(before.channel)
    elif after.channel and not before.channel:
        yield ChannelCreate(after.channel)
        yield from map(VoiceStateUpdate, after.snapshot.voice_states.values())
    elif after.channel and after.channel != before.channel:
        yield ChannelUpdate(after.channel)
