"""Tells sessions who is in voice, and knows which sessions brought their users there."""

from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager, suppress

import msgspec

from hearth.core.commits import Commit
from hearth.core.errors import Refused
from hearth.core.events.voice import VoiceServerUpdate, VoiceStateUpdate
from hearth.core.models.guilds import Snapshot
from hearth.core.models.voice import VoiceState
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.session import Session
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.world import World

_encode = msgspec.json.Encoder().encode


class Voices:
    """The voice channels into which the sessions of this process brought their users."""

    def __init__(
        self,
        world: World,
        tell: Callable[[Session, Payload], None],
        sessions: Mapping[str, Session],
        of_user: Mapping[int, Sequence[Session]],
    ) -> None:
        self._world = world
        self._tell = tell
        self._sessions = sessions
        self._of_user = of_user
        self._places: dict[str, dict[int, None]] = {}
        """The homes in which each session brought its user into voice, by session ID."""
        self._leaving: list[tuple[str, int]] = []
        """Session ID and home of each request to leave that the owner has not answered yet."""

    def note(self, commit: Commit) -> None:
        """Note from a commit which session brought its user where."""
        for noun in commit.delete:
            if isinstance(noun, VoiceState) and noun.session in self._places:
                self._places[noun.session].pop(noun.home_id, None)
                if not self._places[noun.session]:
                    del self._places[noun.session]
        for noun in commit.save:
            if isinstance(noun, VoiceState) and noun.session in self._sessions:
                places = self._places.setdefault(noun.session, {})
                if noun.home_id not in places:
                    places[noun.home_id] = None
                    self._came(noun)

    def _came(self, state: VoiceState) -> None:
        """Make a person leave the earlier voice channel. Bots can be in several guilds."""
        for session in self._of_user.get(state.user_id, ()):
            for key in list(self._places.get(session.id, ())) if session.wants_all else ():
                if key != state.home_id:
                    self._world.tasks.start(self._leave(session, key), name="leave-voice")

    def leave(self, session: Session, *, calls: bool = False) -> None:
        """Take a session's user out of voice, or with `calls` out of private calls only."""
        for key in list(self._places.get(session.id, ())):
            home = self._world.homes.get(key)
            if calls and home is not None and home.snapshot and home.snapshot.guild:
                continue
            self._world.tasks.start(self._leave(session, key), name="leave-voice")

    async def _leave(self, session: Session, key: int) -> None:
        at: dict[str, int | str] = {"home_id": key, "user_id": session.user_id}
        at["session"] = session.id
        with self.leaving(session, key), suppress(Refused):  # The home may have been deleted.
            await call(self._world, OPERATIONS["leave_voice"], SYSTEM, at)

    @contextmanager
    def leaving(self, session: Session, key: int) -> Generator[None]:
        """Note that a session asks to leave voice in a home during the block."""
        self._leaving.append((session.id, key))
        try:
            yield
        finally:
            self._leaving.remove((session.id, key))

    def staying(self) -> set[tuple[str, int]]:
        """Return session ID and home of each place in voice that a new owner should continue.

        Places with an open request to leave are forgotten: that owner finds nothing to end.
        """
        for session_id, key in self._leaving:
            self._places.get(session_id, {}).pop(key, None)
        return {(session_id, key) for session_id, keys in self._places.items() for key in keys}

    def callers(self) -> list[str]:
        """Return the IDs of the sessions that have brought their users into voice."""
        return [*self._places]

    def forget(self, session: Session) -> list[int]:
        """Forget a session that has ended; return the homes where its user is in voice."""
        return [*self._places.pop(session.id, ())]

    def take(self, session: Session, places: Iterable[int]) -> None:
        """Take over a session that another process had, with its user's places in voice."""
        if found := dict.fromkeys(places):
            self._places[session.id] = found

    def tell_session(self, event: VoiceServerUpdate) -> None:
        """Tell the session that connects for voice where to connect."""
        session = self._sessions.get(event.session)
        if session is not None and session.user_id == event.user:
            self._tell(session, Payload.of(event.name, _encode(event.data(self._world.nowhere))))

    def tell_guild(self, event: VoiceStateUpdate, home: Home, guild: GuildSessions) -> None:
        """Send a voice state to sessions that see the channel.

        Sessions that see only the channel that was left are told that the user left.
        """
        full: Payload | None = None
        left: Payload | None = None
        seeing = () if event.gone else guild.seeing(event.channel_id)
        saw = () if event.before is None else guild.seeing(event.before)
        for cohort in guild.cohorts.values():
            here, there = cohort in seeing, cohort in saw
            for session in cohort.sessions:
                if not session.intents & event.intent:
                    continue
                if here or session.user_id == event.user_id:
                    full = full or Payload.of(event.name, _encode(event.data(home)))
                    self._tell(session, full)
                elif there:
                    left = left or Payload.of(event.name, _encode(event.left(home)))
                    self._tell(session, left)


def voices_in(
    snapshot: Snapshot, channel_ids: Iterable[int], *, gone: bool
) -> list[VoiceStateUpdate]:
    """Return the voice states of channels that a session gains or loses."""
    wanted = set(channel_ids)
    return [
        VoiceStateUpdate(state, None, gone=gone)
        for state in snapshot.voice_states.values()
        if state.channel_id in wanted
    ]
