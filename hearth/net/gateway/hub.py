"""Keeps the sessions of this process, and hands each commit to those that may know of it."""

import secrets
from collections.abc import Callable, Iterable

from hearth.core.bots.commands.events import CommandIndexUpdate
from hearth.core.commits import Commit
from hearth.core.events.base import Event
from hearth.core.guilds.events import (
    ChannelCreate,
    ChannelDelete,
    GuildBanAdd,
    GuildDelete,
    GuildMemberAdd,
    GuildMemberRemove,
    RemovalReason,
)
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.models import Recipient
from hearth.core.oauth.integrations import Integration
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.threads.events import ThreadEvent
from hearth.core.users.events import AuthSessionChange
from hearth.core.users.models import Token
from hearth.core.visibility import VisibilityIndex, sort_gained, sort_lost
from hearth.core.voice.events import VoiceServerUpdate, VoiceStateUpdate
from hearth.net.gateway import ready, scheduled_events
from hearth.net.gateway.audience import EventRouter, has_presence_listeners, in_shard
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.dms import DmReplicas
from hearth.net.gateway.member_lists.subscriptions import SubscriptionManager
from hearth.net.gateway.pending_sessions import PendingSessionRegistry
from hearth.net.gateway.pump import WritePump
from hearth.net.gateway.session import Session
from hearth.net.gateway.threads import diff_private_thread_access
from hearth.net.gateway.voice import VoiceSessionTracker, voice_state_events
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

MAX_DETACHED = 2
"""Maximum sessions without a connection that one user keeps per client and shard."""


class Hub:
    """The sessions of this process, by ID, user and guild.

    `revoke` closes a session whose token was revoked. `invalidate` tells a session to identify
    again. Both end the session.
    """

    def __init__(
        self,
        runtime: Runtime,
        *,
        revoke: Callable[[Session], None],
        invalidate: Callable[[Session], None],
    ) -> None:
        self.runtime = runtime
        self.sessions: dict[str, Session] = {}
        self.guilds: dict[int, GuildSessions] = {}
        self.by_user: dict[int, tuple[Session, ...]] = {}
        self.detached: dict[Session, bool] = {}
        """Sessions without a connection, which can be resumed, and whether their client left."""
        self.pending_sessions = PendingSessionRegistry()
        self.pump = WritePump(
            invalidate, lambda: runtime.pending_appends > 0, lambda: runtime.log.flush_soon()
        )
        self.send = self.pump.send
        self.voice = VoiceSessionTracker(runtime, self.send, self.sessions, self.by_user)
        self.subscriptions = SubscriptionManager(runtime, self.send, self.by_user, self.detached)
        self.router = EventRouter(
            runtime, self.pump, self.by_user, self.pending_sessions, self.subscriptions
        )
        self.dms = DmReplicas(runtime, self.pump, self.router, self.by_user, self.pending_sessions)
        self.unverified = self.dms.unverified
        self._revoke = revoke
        self._invalidate = invalidate
        self._past_events = 0
        """Events of the sessions that have ended."""
        runtime.receivers.append(self.receive)
        runtime.after_batch_hooks.append(self.pump.wake)

    # The life of a session

    async def load_guilds(self, session: Session, guild_ids: Iterable[int]) -> list[Aggregate]:
        """Load the guilds of a session that is about to join, in the given order."""
        aggregates: list[Aggregate] = []
        for guild_id in guild_ids:
            aggregate = await self.runtime.load_aggregate(guild_id)
            snapshot = aggregate.snapshot
            if snapshot is not None and snapshot.can_access(session.user_id):
                aggregates.append(aggregate)
        return aggregates

    def join(
        self, session: Session, aggregates: Iterable[Aggregate], joined: Iterable[int]
    ) -> list[Aggregate]:
        """Tell `session` from now on about its guilds and its user.

        Returns those of `aggregates` that the session is in now. Guilds that moved to another
        process since they were loaded, and guilds `joined` meanwhile, follow later by GUILD_CREATE.
        """
        self.sessions[session.id] = session
        self.by_user[session.user_id] = (*self.by_user.get(session.user_id, ()), session)
        self.dms.retain(session.user_id)
        entered: list[Aggregate] = []
        later = dict.fromkeys(joined)
        for aggregate in aggregates:
            if self.runtime.aggregates.get(aggregate.id) is not aggregate:
                later[aggregate.id] = None
            elif aggregate.snapshot is not None and aggregate.snapshot.can_access(session.user_id):
                self._join_guild(session, aggregate)
                entered.append(aggregate)
        for guild_id in later:
            self.add_to_guild_later(session, guild_id)
        return entered

    def _join_guild(self, session: Session, aggregate: Aggregate) -> None:
        assert aggregate.snapshot is not None
        assert aggregate.visibility is not None
        guild = self.guilds.get(aggregate.id)
        if guild is None:
            guild = GuildSessions(aggregate.id, aggregate.visibility, aggregate.snapshot)
            self.guilds[aggregate.id] = guild
        guild.join(session, aggregate.snapshot)

    def end(self, session: Session) -> None:
        """Forget a session. Its client must identify again."""
        if self.sessions.pop(session.id, None) is None:
            return
        session.write = None
        self._past_events += session.last
        self.detached.pop(session, None)
        for guild_id in session.guilds:
            self._leave_guild(session, guild_id)
        remaining = tuple(
            [other for other in self.by_user[session.user_id] if other is not session]
        )
        if remaining:
            self.by_user[session.user_id] = remaining
        else:
            del self.by_user[session.user_id]
            self.dms.release(session.user_id)

    def _leave_guild(self, session: Session, guild_id: int) -> None:
        self.subscriptions.unsubscribe(session, guild_id)
        guild = self.guilds[guild_id]
        guild.leave(session)
        if not guild.cohorts:
            del self.guilds[guild_id]

    def detach(self, session: Session, now: float) -> list[Session]:
        """Keep a session that lost its connection; return the sessions that are now too many."""
        session.write = None
        session.detached_at = now
        self.detached[session] = True
        same = [
            other
            for other in self.by_user[session.user_id]
            if self.detached.get(other)
            and (other.client, other.shard) == (session.client, session.shard)
        ]
        same.sort(key=lambda other: other.detached_at)
        return same[:-MAX_DETACHED]

    def await_resume(self, session: Session, now: float) -> None:
        """Keep a session whose connection this server has closed. Its client is about to return."""
        session.detached_at = now
        self.detached[session] = False

    def event_count(self) -> int:
        """Return the number of events that all sessions got, including ended sessions."""
        return self._past_events + sum(session.last for session in self.sessions.values())

    def is_in_use(self, aggregate_id: int) -> bool:
        """Return whether an aggregate must stay in memory for the sessions here."""
        return aggregate_id in self.guilds or aggregate_id in self.dms.users

    def make_session_id(self) -> str:
        """Return a new session ID that nobody can guess."""
        return secrets.token_hex(16)

    # Commits

    def receive(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        """Handle a commit in one step: first who sees which channels, then the events."""
        guild = self.guilds.get(commit.aggregate_id)
        if aggregate is None:
            # This process missed a commit, so what its sessions know may be wrong.
            lost = (
                list(guild.sessions()) if guild is not None else self.dms.pop_stale_sessions(commit)
            )
            for session in lost:
                self._invalidate(session)
            if lost or guild is not None:
                return
            if self.dms.follow_new(commit):
                self._track_recipients(commit, aggregate)
                self.voice.apply_commit(commit)
                return
        elif guild is None:
            self.dms.flush_buffered(aggregate, commit.version)
        events = commit.events
        if commit.is_presence and guild is not None and not has_presence_listeners(guild):
            events = ()
        if (commit.save or commit.delete) and not commit.is_presence:
            if aggregate is not None and guild is not None:
                if aggregate.snapshot is not None:
                    self._update_visibility(aggregate, aggregate.snapshot, guild, commit)
                    scheduled_events.send_moves(self.router, aggregate, guild, commit)
                else:
                    self._delete_guild(aggregate, guild)
            self._add_new_members(commit)
            self._track_recipients(commit, aggregate)
            self.voice.apply_commit(commit)
            self._apply_token_changes(commit)
            guild = self.guilds.get(commit.aggregate_id)
            if aggregate is not None and _changes_bots(aggregate, commit):
                events = [*events, CommandIndexUpdate()]
        for event in events:
            if isinstance(event, VoiceServerUpdate):
                self.voice.send_to_session(event)
            elif event.to == "user":
                self.router.send_to_user(event, aggregate)
            elif aggregate is None or aggregate.snapshot is None:
                continue
            elif aggregate.snapshot.guild is None:
                self.router.send_to_dm(event, aggregate, aggregate.snapshot)
            elif guild is not None and isinstance(event, VoiceStateUpdate):
                self.voice.send_to_guild(event, aggregate, guild)
            elif guild is not None and isinstance(event, ThreadEvent):
                self.router.threads.route(event, aggregate, guild)
            elif guild is not None:
                self.router.send_to_guild(event, aggregate, guild)
        self.subscriptions.apply_commit(commit)
        self.pump.wake()

    def _update_visibility(
        self, aggregate: Aggregate, snapshot: Snapshot, guild: GuildSessions, commit: Commit
    ) -> None:
        """Tell each session which channels it gains and loses by a commit."""
        for entity in commit.delete:
            if isinstance(entity, Member):
                for session in self.by_user.get(entity.user_id, ()):
                    if session.cohort(aggregate.id) is not None:
                        self._remove_from_guild(
                            session, aggregate, _removal_reason(entity.user_id, commit)
                        )
        for entity in commit.save:
            if isinstance(entity, Integration) and snapshot.is_stranded(entity.bot_id):
                self._suspend(entity.bot_id, aggregate)
            elif isinstance(entity, Member) and snapshot.is_stranded(entity.user_id):
                self._suspend(entity.user_id, aggregate)
        assert aggregate.visibility is not None
        # A session that loses a channel sees the channel's old settings, never the new ones.
        previous, guild.last_snapshot = guild.last_snapshot, snapshot
        changed_sessions = [
            session
            for entity in commit.save
            if isinstance(entity, Member)
            for session in self.by_user.get(entity.user_id, ())
        ]
        affects_all = commit.changes_visibility
        if not changed_sessions and not affects_all:
            return
        affected = guild.sessions() if affects_all else changed_sessions
        thread_changes = diff_private_thread_access(
            previous, snapshot, aggregate.visibility, affected
        )
        for sessions, gained, lost in guild.regroup(
            aggregate.visibility, snapshot, changed_sessions, affects_all=affects_all
        ):
            hidden = sort_lost([previous.channels[channel_id] for channel_id in lost])
            revealed = sort_gained([snapshot.channels[channel_id] for channel_id in gained])
            events: list[Event] = [ChannelDelete(channel) for channel in hidden]
            events += [ChannelCreate(channel) for channel in revealed]
            if snapshot.voice_states:
                self.router.send_all(
                    sessions, voice_state_events(snapshot, lost, gone=True), aggregate
                )
            self.router.send_all(sessions, events, aggregate)
            if gained and snapshot.threads:
                self.router.threads.sync(sessions, aggregate, gained)
            scheduled = scheduled_events.visibility_events(snapshot, gained, lost)
            self.router.send_all(sessions, scheduled, aggregate)
            if snapshot.voice_states:
                self.router.send_all(
                    sessions, voice_state_events(snapshot, gained, gone=False), aggregate
                )
        for session, gained, lost in thread_changes:
            self.router.threads.send_access_change(session, aggregate, gained, lost)

    def _suspend(self, bot_id: int, aggregate: Aggregate) -> None:
        """Take a guild from a stranded bot as in an outage, so that the bot keeps its data."""
        for session in self.by_user.get(bot_id, ()):
            if session.cohort(aggregate.id) is not None:
                self._leave_guild(session, aggregate.id)
                self.router.send_all((session,), (GuildDelete(aggregate.id, away=True),), aggregate)

    def _delete_guild(self, aggregate: Aggregate, guild: GuildSessions) -> None:
        for session in list(guild.sessions()):
            self._remove_from_guild(session, aggregate, "deleted")

    def _remove_from_guild(
        self, session: Session, aggregate: Aggregate, removal: RemovalReason | None
    ) -> None:
        """Tell a session that it has lost a guild, and people also why."""
        self._leave_guild(session, aggregate.id)
        event = GuildDelete(aggregate.id, removal if session.is_user else None)
        self.router.send_all((session,), (event,), aggregate)

    def _track_recipients(self, commit: Commit, aggregate: Aggregate | None) -> None:
        """Note changes of private channels for the copies here, and for sessions about to join."""
        user_ids = {n.user_id for n in (*commit.save, *commit.delete) if isinstance(n, Recipient)}
        self.dms.track_recipients(commit, user_ids)
        if self.pending_sessions:
            snapshot = None if aggregate is None else aggregate.snapshot
            if snapshot is not None:
                user_ids.update(snapshot.recipients)
            for user_id in user_ids:
                for pending in self.pending_sessions.for_user(user_id):
                    pending.is_stale = True

    def _apply_token_changes(self, commit: Commit) -> None:
        """Close the sessions of revoked tokens. Sessions of replaced tokens get the new one."""
        for event in commit.events:
            if isinstance(event, AuthSessionChange):
                for session in self.by_user.get(event.user, ()):
                    if session.token == event.before:
                        session.token = event.after
        for entity in commit.delete:
            if isinstance(entity, Token):
                for pending in self.pending_sessions.for_user(entity.user_id):
                    if pending.session.token == entity.hash:
                        pending.revoked = True
                for session in self.by_user.get(entity.user_id, ()):
                    if session.token == entity.hash:
                        self._revoke(session)

    # Users who join a guild

    def _add_new_members(self, commit: Commit) -> None:
        for entity in commit.save:
            if isinstance(entity, Member):
                for pending in self.pending_sessions.for_user(entity.user_id):
                    pending.joined_guilds.add(commit.aggregate_id)
                    pending.is_stale = True
                for session in self.by_user.get(entity.user_id, ()):
                    self.add_to_guild_later(session, commit.aggregate_id)
            elif isinstance(entity, Integration):  # A stranded bot can have a sponsor again.
                for session in self.by_user.get(entity.bot_id, ()):
                    self.add_to_guild_later(session, commit.aggregate_id)

    def add_to_guild_later(self, session: Session, guild_id: int) -> None:
        """Add a session to a guild of its user, unless it is there already."""
        if session.cohort(guild_id) is None and in_shard(guild_id, session.shard):
            self.runtime.tasks.start(self.add_to_guild(session, guild_id), name="welcome")

    async def add_to_guild(self, session: Session, guild_id: int) -> None:
        """Add a session to a guild that its user joined, and send GUILD_CREATE."""
        aggregate = await self.runtime.load_aggregate(guild_id)
        snapshot = aggregate.snapshot
        if (
            snapshot is None
            or not snapshot.can_access(session.user_id)
            or self.sessions.get(session.id) is not session
            or session.cohort(guild_id) is not None
        ):
            return
        self._join_guild(session, aggregate)
        if session.intents & ready.GUILDS:
            self.send(session, ready.build_guild_create(session, aggregate, joined=True))
        operation = OPERATIONS["show_presence"]
        params: dict[str, int | str] = {"user_id": session.user_id, "guild_id": guild_id}
        await dispatch(self.runtime, operation, SYSTEM, params)


def _changes_bots(aggregate: Aggregate, commit: Commit) -> bool:
    """Return whether a bot joins or leaves a guild, and takes its commands along."""
    return any(
        type(event) in (GuildMemberAdd, GuildMemberRemove) and aggregate.user(event.user_id).bot
        for event in commit.events
    )


def _removal_reason(user_id: int, commit: Commit) -> RemovalReason | None:
    """Return why a commit takes a guild from a member, or None if the member left."""
    reason: RemovalReason | None = None
    for event in commit.events:
        if type(event) is GuildBanAdd and event.ban.user_id == user_id:
            return "banned"
        if isinstance(event, GuildMemberRemove) and event.kicked and event.user_id == user_id:
            reason = "kicked"
    return reason
