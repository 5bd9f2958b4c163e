"""Keeps the sessions of this process, and hands each commit to those that may know of it."""

import secrets
from collections.abc import Callable, Iterable

from hearth.core.commits import Commit
from hearth.core.events.base import Event
from hearth.core.events.commands import CommandIndexUpdate
from hearth.core.events.guilds import (
    ChannelCreate,
    ChannelDelete,
    GuildBanAdd,
    GuildDelete,
    GuildMemberAdd,
    GuildMemberRemove,
    Removal,
)
from hearth.core.events.threads import ThreadEvent
from hearth.core.events.users import AuthSessionChange
from hearth.core.events.voice import VoiceServerUpdate, VoiceStateUpdate
from hearth.core.models.guilds import Snapshot
from hearth.core.models.integrations import Integration
from hearth.core.models.members import Member
from hearth.core.models.private import Recipient
from hearth.core.models.users import Token
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.visibility import Views, gained_order, lost_order
from hearth.net.gateway import ready, scheduled_events
from hearth.net.gateway.arrivals import Arrivals
from hearth.net.gateway.audience import Audience, gets_presences, in_shard
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.copies import PrivateCopies
from hearth.net.gateway.pump import Pump
from hearth.net.gateway.session import Session
from hearth.net.gateway.subscriptions import Subscriptions
from hearth.net.gateway.threads import moderation_turns
from hearth.net.gateway.voices import Voices, voices_in
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.world import World

MAX_DETACHED = 2
"""Maximum sessions without a connection that one user keeps per client and shard."""


class Hub:
    """The sessions of this process, by ID, user and guild.

    `revoke` closes a session whose token was revoked. `invalidate` tells a session to identify
    again. Both end the session.
    """

    def __init__(
        self,
        world: World,
        *,
        revoke: Callable[[Session], None],
        invalidate: Callable[[Session], None],
    ) -> None:
        self.world = world
        self.sessions: dict[str, Session] = {}
        self.guilds: dict[int, GuildSessions] = {}
        self.of_user: dict[int, tuple[Session, ...]] = {}
        self.detached: dict[Session, bool] = {}
        """Sessions without a connection, which can be resumed, and whether their client left."""
        self.arrivals = Arrivals()
        self.pump = Pump(invalidate, lambda: world.storing > 0, lambda: world.log.hurry())
        self.tell = self.pump.tell
        self.voices = Voices(world, self.tell, self.sessions, self.of_user)
        self.subscriptions = Subscriptions(world, self.tell, self.of_user, self.detached)
        self.audience = Audience(world, self.pump, self.of_user, self.arrivals, self.subscriptions)
        self.copies = PrivateCopies(world, self.pump, self.audience, self.of_user, self.arrivals)
        self.doubts = self.copies.doubts
        self._revoke = revoke
        self._invalidate = invalidate
        self._past_events = 0
        """Events of the sessions that have ended."""
        world.receivers.append(self.receive)
        world.logged_hooks.append(self.pump.wake)

    # The life of a session

    async def open(self, session: Session, guild_ids: Iterable[int]) -> list[Home]:
        """Load the guilds of a session that is about to join, in the given order."""
        homes: list[Home] = []
        for guild_id in guild_ids:
            home = await self.world.home(guild_id)
            snapshot = home.snapshot
            if snapshot is not None and snapshot.admits(session.user_id):
                homes.append(home)
        return homes

    def join(self, session: Session, homes: Iterable[Home], joined: Iterable[int]) -> list[Home]:
        """Tell `session` from now on about its guilds and its user.

        Returns those of `homes` that the session is in now. Guilds that moved to another process
        since they were loaded, and guilds `joined` meanwhile, follow later by GUILD_CREATE.
        """
        self.sessions[session.id] = session
        self.of_user[session.user_id] = (*self.of_user.get(session.user_id, ()), session)
        self.copies.keep(session.user_id)
        entered: list[Home] = []
        later = dict.fromkeys(joined)
        for home in homes:
            if self.world.homes.get(home.key) is not home:
                later[home.key] = None
            elif home.snapshot is not None and home.snapshot.admits(session.user_id):
                self._enter(session, home)
                entered.append(home)
        for guild_id in later:
            self.welcome_later(session, guild_id)
        return entered

    def _enter(self, session: Session, home: Home) -> None:
        assert home.snapshot is not None
        assert home.views is not None
        guild = self.guilds.get(home.key)
        if guild is None:
            guild = GuildSessions(home.key, home.views, home.snapshot)
            self.guilds[home.key] = guild
        guild.join(session, home.snapshot)

    def end(self, session: Session) -> None:
        """Forget a session. Its client must identify again."""
        if self.sessions.pop(session.id, None) is None:
            return
        session.write = None
        self._past_events += session.last
        self.detached.pop(session, None)
        for guild_id in session.guilds:
            self._leave(session, guild_id)
        left = tuple([other for other in self.of_user[session.user_id] if other is not session])
        if left:
            self.of_user[session.user_id] = left
        else:
            del self.of_user[session.user_id]
            self.copies.forget(session.user_id)

    def _leave(self, session: Session, guild_id: int) -> None:
        self.subscriptions.leave(session, guild_id)
        guild = self.guilds[guild_id]
        guild.leave(session)
        if not guild.cohorts:
            del self.guilds[guild_id]

    def detach(self, session: Session, now: float) -> list[Session]:
        """Keep a session that lost its connection; return the sessions that are now too many."""
        session.write = None
        session.since = now
        self.detached[session] = True
        same = [
            other
            for other in self.of_user[session.user_id]
            if self.detached.get(other)
            and (other.client, other.shard) == (session.client, session.shard)
        ]
        same.sort(key=lambda other: other.since)
        return same[:-MAX_DETACHED]

    def expect(self, session: Session, now: float) -> None:
        """Keep a session whose connection this server has closed. Its client is about to return."""
        session.since = now
        self.detached[session] = False

    def events(self) -> int:
        """Return the number of events that all sessions got, including ended sessions."""
        return self._past_events + sum(session.last for session in self.sessions.values())

    def uses(self, key: int) -> bool:
        """Return whether a home must stay in memory for the sessions here."""
        return key in self.guilds or key in self.copies.users

    def make_session_id(self) -> str:
        """Return a new session ID that nobody can guess."""
        return secrets.token_hex(16)

    # Commits

    def receive(self, home: Home | None, before: Views | None, commit: Commit) -> None:
        """Handle a commit in one step: first who sees which channels, then the events."""
        guild = self.guilds.get(commit.home)
        if home is None:
            # This process missed a commit, so what its sessions know may be wrong.
            lost = list(guild.sessions()) if guild is not None else self.copies.lost(commit)
            for session in lost:
                self._invalidate(session)
            if lost or guild is not None:
                return
            if self.copies.begin(commit):
                self._note_recipients(commit, home)
                self.voices.note(commit)
                return
        elif guild is None:
            self.copies.tell_waiting(home, commit.n)
        events = commit.tell
        if commit.is_presence and guild is not None and not gets_presences(guild):
            events = ()
        if (commit.save or commit.delete) and not commit.is_presence:
            if home is not None and guild is not None:
                if home.snapshot is not None:
                    self._update_sight(home, home.snapshot, guild, commit)
                    scheduled_events.tell_moves(self.audience, home, guild, commit)
                else:
                    self._delete_guild(home, guild)
            self._welcome_members(commit)
            self._note_recipients(commit, home)
            self.voices.note(commit)
            self._note_tokens(commit)
            guild = self.guilds.get(commit.home)
            if home is not None and _moves_bots(home, commit):
                events = [*events, CommandIndexUpdate()]
        for event in events:
            if isinstance(event, VoiceServerUpdate):
                self.voices.tell_session(event)
            elif event.to == "user":
                self.audience.tell_user(event, home)
            elif home is None or home.snapshot is None:
                continue
            elif home.snapshot.guild is None:
                self.audience.tell_recipients(event, home, home.snapshot)
            elif guild is not None and isinstance(event, VoiceStateUpdate):
                self.voices.tell_guild(event, home, guild)
            elif guild is not None and isinstance(event, ThreadEvent):
                self.audience.threads.tell(event, home, guild)
            elif guild is not None:
                self.audience.tell_guild(event, home, guild)
        self.subscriptions.note(commit)
        self.pump.wake()

    def _update_sight(
        self, home: Home, snapshot: Snapshot, guild: GuildSessions, commit: Commit
    ) -> None:
        """Tell each session which channels it gains and loses by a commit."""
        for noun in commit.delete:
            if isinstance(noun, Member):
                for session in self.of_user.get(noun.user_id, ()):
                    if session.cohort(home.key) is not None:
                        self._take_away(session, home, _removal(noun.user_id, commit))
        for noun in commit.save:
            if isinstance(noun, Integration) and snapshot.is_stranded(noun.bot_id):
                self._suspend(noun.bot_id, home)
            elif isinstance(noun, Member) and snapshot.is_stranded(noun.user_id):
                self._suspend(noun.user_id, home)
        assert home.views is not None
        # A session that loses a channel sees the channel's old settings, never the new ones.
        known, guild.known = guild.known, snapshot
        movers = [
            session
            for noun in commit.save
            if isinstance(noun, Member)
            for session in self.of_user.get(noun.user_id, ())
        ]
        anybody = commit.moves_sight
        if not movers and not anybody:
            return
        concerned = guild.sessions() if anybody else movers
        turns = moderation_turns(known, snapshot, home.views, concerned)
        for sessions, gained, lost in guild.regroup(home.views, snapshot, movers, anybody=anybody):
            gone = lost_order([known.channels[channel_id] for channel_id in lost])
            come = gained_order([snapshot.channels[channel_id] for channel_id in gained])
            events: list[Event] = [ChannelDelete(channel) for channel in gone]
            events += [ChannelCreate(channel) for channel in come]
            if snapshot.voice_states:
                self.audience.send_all(sessions, voices_in(snapshot, lost, gone=True), home)
            self.audience.send_all(sessions, events, home)
            if gained and snapshot.threads:
                self.audience.threads.sync(sessions, home, gained)
            planned = scheduled_events.events_in(snapshot, gained, lost)
            self.audience.send_all(sessions, planned, home)
            if snapshot.voice_states:
                self.audience.send_all(sessions, voices_in(snapshot, gained, gone=False), home)
        for session, gained, lost in turns:
            self.audience.threads.turn(session, home, gained, lost)

    def _suspend(self, bot_id: int, home: Home) -> None:
        """Take a guild from a stranded bot as in an outage, so that the bot keeps its data."""
        for session in self.of_user.get(bot_id, ()):
            if session.cohort(home.key) is not None:
                self._leave(session, home.key)
                self.audience.send_all((session,), (GuildDelete(home.key, away=True),), home)

    def _delete_guild(self, home: Home, guild: GuildSessions) -> None:
        for session in list(guild.sessions()):
            self._take_away(session, home, "deleted")

    def _take_away(self, session: Session, home: Home, removal: Removal | None) -> None:
        """Tell a session that it has lost a guild, and people also why."""
        self._leave(session, home.key)
        event = GuildDelete(home.key, removal if session.wants_all else None)
        self.audience.send_all((session,), (event,), home)

    def _note_recipients(self, commit: Commit, home: Home | None) -> None:
        """Note changes of private channels for the copies here, and for sessions about to join."""
        moved = {n.user_id for n in (*commit.save, *commit.delete) if isinstance(n, Recipient)}
        self.copies.note(commit, moved)
        if self.arrivals:
            snapshot = None if home is None else home.snapshot
            if snapshot is not None:
                moved.update(snapshot.recipients)
            for user_id in moved:
                for arrival in self.arrivals.of(user_id):
                    arrival.moved = True

    def _note_tokens(self, commit: Commit) -> None:
        """Close the sessions of revoked tokens. Sessions of replaced tokens get the new one."""
        for event in commit.tell:
            if isinstance(event, AuthSessionChange):
                for session in self.of_user.get(event.user, ()):
                    if session.token == event.before:
                        session.token = event.after
        for noun in commit.delete:
            if isinstance(noun, Token):
                for arrival in self.arrivals.of(noun.user_id):
                    if arrival.session.token == noun.hash:
                        arrival.revoked = True
                for session in self.of_user.get(noun.user_id, ()):
                    if session.token == noun.hash:
                        self._revoke(session)

    # Users who join a guild

    def _welcome_members(self, commit: Commit) -> None:
        for noun in commit.save:
            if isinstance(noun, Member):
                for arrival in self.arrivals.of(noun.user_id):
                    arrival.joined.add(commit.home)
                    arrival.moved = True
                for session in self.of_user.get(noun.user_id, ()):
                    self.welcome_later(session, commit.home)
            elif isinstance(noun, Integration):  # A stranded bot can have a sponsor again.
                for session in self.of_user.get(noun.bot_id, ()):
                    self.welcome_later(session, commit.home)

    def welcome_later(self, session: Session, guild_id: int) -> None:
        """Add a session to a guild of its user, unless it is there already."""
        if session.cohort(guild_id) is None and in_shard(guild_id, session.shard):
            self.world.tasks.start(self.welcome(session, guild_id), name="welcome")

    async def welcome(self, session: Session, guild_id: int) -> None:
        """Add a session to a guild that its user joined, and send GUILD_CREATE."""
        home = await self.world.home(guild_id)
        snapshot = home.snapshot
        if (
            snapshot is None
            or not snapshot.admits(session.user_id)
            or self.sessions.get(session.id) is not session
            or session.cohort(guild_id) is not None
        ):
            return
        self._enter(session, home)
        if session.intents & ready.GUILDS:
            self.tell(session, ready.guild_create(session, home, joined=True))
        operation = OPERATIONS["show_presence"]
        params: dict[str, int | str] = {"user_id": session.user_id, "guild_id": guild_id}
        await call(self.world, operation, SYSTEM, params)


def _moves_bots(home: Home, commit: Commit) -> bool:
    """Return whether a bot joins or leaves a guild, and takes its commands along."""
    return any(
        type(event) in (GuildMemberAdd, GuildMemberRemove) and home.user(event.user_id).bot
        for event in commit.tell
    )


def _removal(user_id: int, commit: Commit) -> Removal | None:
    """Return why a commit takes a guild from a member, or None if the member left."""
    found: Removal | None = None
    for event in commit.tell:
        if type(event) is GuildBanAdd and event.ban.user_id == user_id:
            return "banned"
        if isinstance(event, GuildMemberRemove) and event.kicked and event.user_id == user_id:
            found = "kicked"
    return found
