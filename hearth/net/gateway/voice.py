"""Routes voice state events, and tracks which sessions have joined voice."""

from collections.abc import Awaitable, Callable, Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager, suppress

import msgspec

from hearth.actions.voice.participants import leave_voice
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import SYSTEM
from hearth.core.voice.events import VoiceServerUpdate, VoiceStateUpdate
from hearth.core.voice.models import VoiceState
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

_encode = msgspec.json.Encoder().encode


class VoiceSessionTracker:
    """Tracks where this process's sessions are in voice."""

    def __init__(
        self,
        runtime: Runtime,
        send: Callable[[Session, Payload], None],
        sessions: Mapping[str, Session],
        by_user: Mapping[int, Sequence[Session]],
    ) -> None:
        self._runtime = runtime
        self._send = send
        self._sessions = sessions
        self._by_user = by_user
        self._joined: dict[str, dict[int, None]] = {}
        """The aggregates where each session is in voice, by session ID."""
        self._leaving: list[tuple[str, int]] = []
        """Leave requests in flight, as (session ID, aggregate ID)."""
        self.has_moved: Callable[[str], Awaitable[bool]] | None = None
        """Set in a cluster, where a session can resume elsewhere before this process is told."""

    def apply_commit(self, commit: Commit) -> None:
        """Track the voice joins and leaves in a commit."""
        for entity in commit.delete:
            if isinstance(entity, VoiceState) and entity.session in self._joined:
                self._joined[entity.session].pop(entity.home_id, None)
                if not self._joined[entity.session]:
                    del self._joined[entity.session]
        for entity in commit.save:
            if isinstance(entity, VoiceState) and entity.session in self._sessions:
                aggregate_ids = self._joined.setdefault(entity.session, {})
                if entity.home_id not in aggregate_ids:
                    aggregate_ids[entity.home_id] = None
                    self._leave_other_channels(entity)

    def _leave_other_channels(self, state: VoiceState) -> None:
        """Make a user leave the earlier voice channel. Bots can be in several guilds."""
        for session in self._by_user.get(state.user_id, ()):
            for aggregate_id in list(self._joined.get(session.id, ())) if session.is_user else ():
                if aggregate_id != state.home_id:
                    self._runtime.tasks.start(
                        self._leave(session, aggregate_id), name="leave-voice"
                    )

    def is_elsewhere(self, user_id: int, aggregate_id: int) -> bool:
        """Return whether a user is in voice in another guild or DM, which a join would end."""
        for session in self._by_user.get(user_id, ()):
            for other_id in self._joined.get(session.id, {}).keys() - {aggregate_id}:
                other = self._runtime.aggregates.get(other_id)
                if other and other.snapshot and user_id in other.snapshot.voice_states:
                    return True
        return False

    def leave(self, session: Session, *, calls: bool = False) -> None:
        """Disconnect a session from voice. With `calls`, only from DM calls."""
        for aggregate_id in list(self._joined.get(session.id, ())):
            aggregate = self._runtime.aggregates.get(aggregate_id)
            if calls and aggregate is not None and aggregate.snapshot and aggregate.snapshot.guild:
                continue
            leaving = self._leave(session, aggregate_id, is_ending=not calls, hung_up=calls)
            self._runtime.tasks.start(leaving, name="leave-voice")

    async def _leave(
        self, session: Session, aggregate_id: int, *, is_ending: bool = False, hung_up: bool = False
    ) -> None:
        params: dict[str, int | str] = {"home_id": aggregate_id, "user_id": session.user_id}
        params |= {"session": session.id, "hung_up": int(hung_up)}
        with (
            self.leaving(session, aggregate_id),
            suppress(ApiError),
        ):  # The aggregate may have been deleted.
            if is_ending and self.has_moved is not None and await self.has_moved(session.id):
                return
            await dispatch(self._runtime, leave_voice, SYSTEM, params)

    @contextmanager
    def leaving(self, session: Session, aggregate_id: int) -> Generator[None]:
        """Record that a session asks to leave voice in an aggregate during the block."""
        self._leaving.append((session.id, aggregate_id))
        try:
            yield
        finally:
            self._leaving.remove((session.id, aggregate_id))

    def active_calls(self) -> set[tuple[str, int]]:
        """Return the (session ID, aggregate ID) pairs that a new leader should adopt.

        Pairs with a leave request in flight are dropped, because that leader would have nothing to
        remove.
        """
        for session_id, aggregate_id in self._leaving:
            self._joined.get(session_id, {}).pop(aggregate_id, None)
        return {
            (session_id, aggregate_id)
            for session_id, aggregate_ids in self._joined.items()
            for aggregate_id in aggregate_ids
        }

    def session_ids(self) -> list[str]:
        """Return the IDs of the sessions that are in voice."""
        return [*self._joined]

    def forget(self, session: Session) -> list[int]:
        """Forget a session that has ended; return the aggregates where its user is in voice."""
        return [*self._joined.pop(session.id, ())]

    def adopt(self, session: Session, aggregate_ids: Iterable[int]) -> None:
        """Adopt a transferred session, with the aggregates where it is in voice."""
        if unique_ids := dict.fromkeys(aggregate_ids):
            self._joined[session.id] = unique_ids

    def send_to_session(self, event: VoiceServerUpdate) -> None:
        """Send the voice endpoint and token to the session that requested them."""
        session = self._sessions.get(event.session)
        if session is not None and session.user_id == event.user:
            self._send(
                session,
                Payload.from_json(event.name, _encode(event.data(self._runtime.null_aggregate))),
            )

    def send_to_guild(
        self, event: VoiceStateUpdate, aggregate: Aggregate, guild: GuildSessions
    ) -> None:
        """Send a voice state to sessions that see the channel.

        Sessions that see only the channel that was left are told that the user left.
        """
        full: Payload | None = None
        leave_payload: Payload | None = None
        new_viewers = () if event.gone else guild.viewers(event.channel_id)
        old_viewers = () if event.before is None else guild.viewers(event.before)
        for cohort in guild.cohorts.values():
            sees_new, sees_old = cohort in new_viewers, cohort in old_viewers
            for session in cohort.sessions:
                if not session.intents & event.intent:
                    continue
                if event.by_moderator and session.is_user and session.user_id == event.user_id:
                    d = {
                        **msgspec.json.decode(_encode(event.data(aggregate))),
                        "by_moderator": True,
                    }
                    self._send(session, Payload.from_json(event.name, _encode(d)))
                elif sees_new or session.user_id == event.user_id:
                    full = full or Payload.from_json(event.name, _encode(event.data(aggregate)))
                    self._send(session, full)
                elif sees_old:
                    leave_payload = leave_payload or Payload.from_json(
                        event.name, _encode(event.leave_data(aggregate))
                    )
                    self._send(session, leave_payload)


def voice_state_events(
    snapshot: Snapshot, channel_ids: Iterable[int], *, gone: bool
) -> list[VoiceStateUpdate]:
    """Return the voice states of channels that a session gains or loses."""
    selected_ids = set(channel_ids)
    return [
        VoiceStateUpdate(state, None, gone=gone)
        for state in snapshot.voice_states.values()
        if state.channel_id in selected_ids
    ]
