"""The hub: the registry of this process's gateway sessions, and the start of event fan-out.

The runtime passes every commit to `Hub.receive`, which works in three steps:

1. Update access. Sessions join and leave guilds, and move between cohorts (groups of sessions that
   see the same channels). This comes first, so no event is routed by outdated permissions.
2. Route the events. `EventRouter` encodes each one once and queues it for its audience.
3. Wake the `WritePump`, which writes the queues to the sockets in later event loop iterations.

The hub never touches a socket. A session outlives its connection, and keeps collecting events until
its client resumes or it expires.
"""

import secrets
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from functools import partial

from hearth.actions.users.server_config import server_config_object
from hearth.core.bots.commands.events import CommandIndexUpdate
from hearth.core.cluster.invalidations import TokenRotation
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.events import (
    ChannelCreate,
    ChannelDelete,
    GuildBanAdd,
    GuildDelete,
    GuildMemberAdd,
    GuildMemberRemove,
)
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.models import Recipient
from hearth.core.messages.events import MessageAck
from hearth.core.oauth.integrations import Integration
from hearth.core.ports.errors import DamagedMetadataError, StorageError
from hearth.core.threads.events import ThreadEvent
from hearth.core.users.events import AuthSessionChange, EventsLost, UserSettingsUpdate
from hearth.core.users.models import Token
from hearth.core.users.subscriptions import Focus
from hearth.core.visibility import VisibilityIndex, sort_gained, sort_lost
from hearth.core.voice.events import VoiceServerUpdate, VoiceStateUpdate
from hearth.net.gateway import ready, scheduled_events
from hearth.net.gateway.audience import EventRouter, in_shard
from hearth.net.gateway.cluster_ports import GuildFeed, MemberSource
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.dms import DmReplicas
from hearth.net.gateway.focus.filter import FocusFilter
from hearth.net.gateway.guests import GuestCohort
from hearth.net.gateway.member_lists.subscriptions import SubscriptionManager
from hearth.net.gateway.pending_sessions import PendingSessionRegistry
from hearth.net.gateway.presence.sessions import PresenceHandler
from hearth.net.gateway.pump import WritePump
from hearth.net.gateway.ready_guild import Roster
from hearth.net.gateway.session import Session
from hearth.net.gateway.session_record import RemainingRecords
from hearth.net.gateway.threads import diff_private_thread_access
from hearth.net.gateway.voice import VoiceSessionTracker, voice_state_events
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

MAX_DETACHED = 2
"""Maximum detached sessions per user, client type and shard."""


class Hub:
    """This process's sessions, indexed by ID, user and guild.

    The gateway supplies two callbacks, which both end a session: `revoke` closes its connection,
    and `invalidate` asks its client to identify again.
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
        """Resumable sessions without a connection. The value is False if the server moved it."""
        self.pending_sessions = PendingSessionRegistry()
        self.joining: Counter[Session] = Counter()
        """Sessions that wait for a guild to load. Another process wouldn't know about it."""
        self.pump = WritePump(
            invalidate, lambda: runtime.pending_appends > 0, lambda: runtime.log.flush_soon()
        )
        self.send = self.pump.send
        self.voice = VoiceSessionTracker(runtime, self.send, self.sessions, self.by_user)
        self.focus = FocusFilter(runtime, self.send, self.by_user)
        self.subscriptions = SubscriptionManager(
            runtime, self.send, self.by_user, self.detached, self.focus.sessions
        )
        self.router = EventRouter(
            runtime, self.pump, self.by_user, self.pending_sessions, self.subscriptions, self.focus
        )
        self.dms = DmReplicas(
            runtime,
            self.pump,
            self.router,
            self.by_user,
            self.pending_sessions,
            self.invalidate_user,
        )
        self.unverified = self.dms.unverified
        self.presences = PresenceHandler(self)
        self.restoration: RemainingRecords | None = None
        """Set after a restart, until all sessions have entered their guilds."""
        self.members: MemberSource | None = None
        """Set if replicas can be partial."""
        self.feed: GuildFeed | None = None
        """Set in a cluster."""
        self.follow_user: Callable[[int], Awaitable[None]] | None = None
        """In a cluster: subscribes to the events of a pending session's user. Raises `ApiError`."""
        self.make_session_id: Callable[[], str] = partial(secrets.token_hex, 16)
        self.on_end: Callable[[Session], None] = lambda session: None
        self._revoke = revoke
        self._invalidate = invalidate
        self._server_config = server_config_object(runtime.settings)
        self._past_events = 0
        """Total events of all ended sessions."""
        runtime.receivers.append(self.receive)
        runtime.after_batch_hooks.append(self.pump.wake)

    # Session lifecycle

    async def load_guilds(self, session: Session, guild_ids: Collection[int]) -> list[Aggregate]:
        """Load the guilds that a pending session can access, preserving their order."""
        await self.catch_up(guild_ids)
        if self.members is None:
            loaded: list[Aggregate] = []
            for guild_id in guild_ids:
                with suppress(DamagedMetadataError):  # It must not close the user's other guilds.
                    loaded.append(await self.runtime.load_aggregate(guild_id))
        else:
            loaded = await self.members.load_guilds(session, guild_ids)
        await self.presences.load(session, loaded)
        return [
            each for each in loaded if each.snapshot and each.snapshot.can_access(session.user_id)
        ]

    async def catch_up(self, guild_ids: Iterable[int]) -> None:
        """Apply what was withheld from this process, so that a new reader doesn't get it late."""
        if self.feed is not None:
            await self.feed.catch_up(guild_ids)

    async def load_rosters(self, session: Session, guilds: list[Aggregate]) -> dict[int, Roster]:
        """Return the members that partial replicas lack for READY or GUILD_CREATE."""
        if self.members is None or not session.is_user:
            return {}
        return await self.members.load_rosters(guilds)

    def join(
        self, session: Session, aggregates: Iterable[Aggregate], joined: Iterable[int]
    ) -> list[Aggregate]:
        """Start delivering events to `session`, and return the guilds that it has entered.

        Guilds whose replica was dropped since `load_guilds`, and those `joined` in the meantime,
        arrive later as GUILD_CREATE.
        """
        self.register(session)
        entered: list[Aggregate] = []
        deferred = dict.fromkeys(joined)
        for aggregate in aggregates:
            is_dropped = self.runtime.aggregates.get(aggregate.id) is not aggregate
            if is_dropped or _lacks_members(aggregate.snapshot, session):
                deferred[aggregate.id] = None
            elif aggregate.snapshot is not None and aggregate.snapshot.can_access(session.user_id):
                self.join_guild(session, aggregate)
                entered.append(aggregate)
        for guild_id in deferred:
            self.add_to_guild_later(session, guild_id)
        return entered

    def register(self, session: Session) -> None:
        """Start delivering the events of a session's user and DMs."""
        self.sessions[session.id] = session
        self.by_user[session.user_id] = (*self.by_user.get(session.user_id, ()), session)
        self.dms.retain(session.user_id)

    def join_guild(self, session: Session, aggregate: Aggregate) -> None:
        """Start delivering the events of a guild that the session's user can access."""
        assert aggregate.snapshot is not None
        assert aggregate.visibility is not None
        guild = self.guilds.get(aggregate.id)
        if guild is None:
            guild = GuildSessions(aggregate.id, aggregate.visibility, aggregate.snapshot)
            self.guilds[aggregate.id] = guild
        snapshot = aggregate.snapshot
        if session.is_guest or session.user_id in snapshot.guests:
            cohort = GuestCohort(self.runtime, self.send, session, snapshot, aggregate.visibility)
            guild.join_as_guest(session, cohort)
        else:
            guild.join(session, snapshot)
        if self.feed is not None:
            self.feed.wake([aggregate.id])

    def end(self, session: Session) -> None:
        """Remove a session permanently. Idempotent."""
        if self.sessions.pop(session.id, None) is None:
            return
        session.write = None
        self.on_end(session)
        self._past_events += session.last
        self.detached.pop(session, None)
        self.focus.forget(session)
        for guild_id in session.guilds:
            self._leave_guild(session, guild_id)
        remaining = tuple(other for other in self.by_user[session.user_id] if other is not session)
        if remaining:
            self.by_user[session.user_id] = remaining
        else:
            del self.by_user[session.user_id]
            self.dms.release(session.user_id)

    def invalidate_user(self, user_id: int) -> None:
        """Make a user's sessions and logins start over, because they have missed events."""
        for pending in self.pending_sessions.for_user(user_id):
            pending.has_gap = True
        for session in self.by_user.get(user_id, ()):
            self._invalidate(session)

    def publish_server_config(self) -> None:
        """Send the operator's settings to all users' sessions, if they have changed."""
        config = server_config_object(self.runtime.settings)
        if config == self._server_config:
            return
        self._server_config, event = config, ready.build_server_config_update(config)
        for session in [*self.sessions.values()]:
            if session.is_user:
                self.send(session, event)

    def _leave_guild(self, session: Session, guild_id: int) -> None:
        self.subscriptions.unsubscribe(session, guild_id)
        self.focus.leave(session, guild_id)
        guild = self.guilds[guild_id]
        guild.leave(session)
        if not guild.cohorts and not guild.guests:
            del self.guilds[guild_id]

    def detach(self, session: Session, now: float) -> list[Session]:
        """Keep a disconnected session for resuming. Return older ones that exceed the limit."""
        session.write = None
        session.detached_at = now
        self.detached[session] = True
        siblings = [
            other
            for other in self.by_user[session.user_id]
            if self.detached.get(other)
            and (other.client, other.shard) == (session.client, session.shard)
        ]
        siblings.sort(key=lambda other: other.detached_at)
        return siblings[:-MAX_DETACHED]

    def await_resume(self, session: Session, now: float, *, has_dropped: bool = False) -> None:
        """Hold a session that the server moves. It is exempt from `MAX_DETACHED`."""
        session.write, session.detached_at = None, now
        self.detached[session] = has_dropped

    def guild_ids(self, session: Session) -> list[int]:
        """Return a session's guilds, including those that are still being restored."""
        missing = self.restoration.missing_guilds(session) if self.restoration else ()
        return [*(cohort.guild_id for cohort in session.cohorts), *missing]

    async def set_focus(self, session: Session, focus: Focus) -> None:
        """Replace a session's focus, once its guilds are ready for it."""
        if self.restoration is not None:
            await self.restoration.prepare_focus(session, focus)
        await self.catch_up(filter(focus.needs_messages, session.guilds))
        if self.sessions.get(session.id) is session:
            self.focus.update(session, focus)

    def event_count(self) -> int:
        """Return the total number of events queued since startup, for metrics."""
        return self._past_events + sum(session.last for session in self.sessions.values())

    def is_in_use(self, aggregate_id: int) -> bool:
        """Return whether local sessions need an aggregate to stay in memory."""
        return aggregate_id in self.guilds or aggregate_id in self.dms.users

    # Commits

    def receive(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        """Update the sessions' access, then queue the commit's events.

        `aggregate` is None if it is not loaded, or if its replica was just dropped as stale.
        """
        guild = self.guilds.get(commit.aggregate_id)
        if aggregate is None:
            if self._invalidate_stale_sessions(guild, commit) or self._defer_new_dm(commit):
                return
        elif guild is None:
            self.dms.flush_buffered(aggregate, commit.version)

        events = commit.events
        if commit.save or commit.delete:
            self._update_access(aggregate, guild, commit)
            guild = self.guilds.get(commit.aggregate_id)  # Its last session may have just left.
            if aggregate is not None and _changes_bots(aggregate, commit):
                events = [*events, CommandIndexUpdate()]
        for event in events:
            self._route(event, aggregate, guild)
        self.subscriptions.apply_commit(commit)
        self.pump.wake()

    def _invalidate_stale_sessions(self, guild: GuildSessions | None, commit: Commit) -> bool:
        """Invalidate the sessions of a dropped replica. Return False if none depended on it."""
        if guild is None:
            stale = self.dms.pop_stale_sessions(commit)
        else:
            stale = [*guild.sessions(), *guild.guests]
        for session in stale:
            self._invalidate(session)
        return guild is not None or bool(stale)

    def _defer_new_dm(self, commit: Commit) -> bool:
        """Buffer a commit until its new DM has loaded. Return False for all other commits."""
        if not self.dms.follow_new(commit):
            return False
        self._track_recipients(commit, None)
        self.voice.apply_commit(commit)
        return True

    def _route(
        self, event: Event, aggregate: Aggregate | None, guild: GuildSessions | None
    ) -> None:
        if type(event) is MessageAck:
            self.focus.on_ack(event)
        elif type(event) is UserSettingsUpdate and "status" in event.changed:
            self.presences.set_saved_status(event.user, event.changed["status"])
        if isinstance(event, VoiceServerUpdate):
            self.voice.send_to_session(event)
        elif event.to == "user":
            if type(event) is EventsLost and event.guild_id:
                self._add_member(event.user, event.guild_id)
            elif type(event) is EventsLost:
                self.invalidate_user(event.user)
            else:
                self.router.send_to_user(event, aggregate)
        elif aggregate is None or aggregate.snapshot is None:
            return
        elif aggregate.snapshot.guild is None:
            self.router.send_to_dm(event, aggregate, aggregate.snapshot)
        elif guild is None:
            return  # No member has a session in this process.
        else:
            self._route_in_guild(event, aggregate, guild)

    def _route_in_guild(self, event: Event, aggregate: Aggregate, guild: GuildSessions) -> None:
        if guild.guests:
            for guest in [*guild.guests.values()]:
                guest.route(event)
        if type(event) is GuildMemberRemove and event.member.is_guest:
            return  # Clients and bots never counted them.
        if isinstance(event, VoiceStateUpdate):
            self.voice.send_to_guild(event, aggregate, guild)
        elif isinstance(event, ThreadEvent) and event.to != "messages":
            self.router.threads.route(event, aggregate, guild)
        else:
            self.router.send_to_guild(event, aggregate, guild)

    # Access changes

    def _update_access(
        self, aggregate: Aggregate | None, guild: GuildSessions | None, commit: Commit
    ) -> None:
        if aggregate is not None and guild is not None:
            self._update_guild_access(aggregate, guild, commit)
        self._add_new_members(commit)
        self._track_recipients(commit, aggregate)
        self.voice.apply_commit(commit)
        self._apply_token_changes(commit)

    def _update_guild_access(
        self, aggregate: Aggregate, guild: GuildSessions, commit: Commit
    ) -> None:
        self.focus.presences.on_guild_change(guild, aggregate.snapshot)
        if aggregate.snapshot is None:
            for session in [*guild.sessions(), *guild.guests]:
                self._remove_from_guild(session, aggregate, GuildDelete(aggregate.id, "deleted"))
        else:
            self._remove_former_members(aggregate, commit)
            for guest in [*guild.guests.values()]:
                guest.update(aggregate.snapshot)
            self._suspend_stranded_bots(aggregate, aggregate.snapshot, commit)
            self._update_visibility(aggregate, guild, commit)
            scheduled_events.send_moves(self.router, aggregate, guild, commit)
            self.router.send_profiles(commit, aggregate, guild)

    def _remove_former_members(self, aggregate: Aggregate, commit: Commit) -> None:
        for entity in commit.delete:
            if isinstance(entity, Member):
                for session in self._guild_sessions(entity.user_id, aggregate.id):
                    self._remove_from_guild(session, aggregate, _explain_removal(entity, commit))

    def _remove_from_guild(
        self, session: Session, aggregate: Aggregate, event: GuildDelete
    ) -> None:
        """Send GUILD_DELETE. The reason is a Hearth extension, so bots don't get it."""
        cohort = session.cohort(aggregate.id)
        self._leave_guild(session, aggregate.id)
        self.presences.set_member(session.user_id, aggregate.id, is_member=False)
        event = event if session.is_user else GuildDelete(aggregate.id)
        if isinstance(cohort, GuestCohort):
            cohort.send(event)
        else:
            self.router.send_all([session], [event], aggregate)

    def _suspend_stranded_bots(
        self, aggregate: Aggregate, snapshot: Snapshot, commit: Commit
    ) -> None:
        """Hide the guild from capped bots whose sponsor has left."""
        for entity in commit.save:
            if isinstance(entity, Integration) and snapshot.is_stranded(entity.bot_id):
                self._suspend_bot(entity.bot_id, aggregate)
            elif isinstance(entity, Member) and snapshot.is_stranded(entity.user_id):
                self._suspend_bot(entity.user_id, aggregate)

    def _suspend_bot(self, bot_id: int, aggregate: Aggregate) -> None:
        # Report an outage rather than a removal, so that the bot keeps its data for the guild.
        event = GuildDelete(aggregate.id, away=True)
        for session in self._guild_sessions(bot_id, aggregate.id):
            self._leave_guild(session, aggregate.id)
            self.router.send_all([session], [event], aggregate)

    def _guild_sessions(self, user_id: int, guild_id: int) -> list[Session]:
        sessions = self.by_user.get(user_id, ())
        return [session for session in sessions if session.cohort(guild_id) is not None]

    def _update_visibility(
        self, aggregate: Aggregate, guild: GuildSessions, commit: Commit
    ) -> None:
        """Regroup the cohorts, and send each session the channels that it gained or lost."""
        snapshot, visibility = aggregate.snapshot, aggregate.visibility
        assert snapshot is not None
        assert visibility is not None
        previous, guild.last_snapshot = guild.last_snapshot, snapshot
        changed_sessions = [
            session
            for entity in commit.save
            if isinstance(entity, Member)
            for session in self.by_user.get(entity.user_id, ())
            if session not in guild.guests
        ]
        affects_all = commit.changes_visibility
        if not changed_sessions and not affects_all:
            return
        # Diff the threads before regrouping: only the old cohorts still know the previous roles.
        affected = guild.sessions() if affects_all else changed_sessions
        thread_diffs = diff_private_thread_access(previous, snapshot, visibility, affected)
        diffs = guild.regroup(visibility, snapshot, changed_sessions, affects_all=affects_all)
        self.focus.on_access_change(
            aggregate.id, guild.sessions() if affects_all else changed_sessions
        )
        for sessions, gained, lost in diffs:
            self._send_channel_diff(sessions, aggregate, previous, gained, lost)
        for session, gained, lost in thread_diffs:
            self.router.threads.send_access_change(session, aggregate, gained, lost)

    def _send_channel_diff(
        self,
        sessions: list[Session],
        aggregate: Aggregate,
        previous: Snapshot,
        gained: list[int],
        lost: list[int],
    ) -> None:
        """Present a visibility change as if channels and their contents were deleted or created."""
        snapshot = aggregate.snapshot
        assert snapshot is not None
        send = partial(self.router.send_all, sessions, aggregate=aggregate)
        # Lost channels come from the previous snapshot, so their new settings don't leak.
        hidden = sort_lost([previous.channels[channel_id] for channel_id in lost])
        revealed = sort_gained([snapshot.channels[channel_id] for channel_id in gained])
        send(voice_state_events(snapshot, lost, gone=True))
        send([*map(ChannelDelete, hidden), *map(ChannelCreate, revealed)])
        if gained and snapshot.threads:
            self.router.threads.sync(sessions, aggregate, gained)
        send(scheduled_events.visibility_events(snapshot, gained, lost))
        send(voice_state_events(snapshot, gained, gone=False))

    def _track_recipients(self, commit: Commit, aggregate: Aggregate | None) -> None:
        """Track changed DM recipients, and make their pending sessions rebuild READY."""
        entities = (*commit.save, *commit.delete)
        user_ids = {entity.user_id for entity in entities if isinstance(entity, Recipient)}
        self.dms.track_recipients(commit, user_ids)
        if self.pending_sessions:
            snapshot = None if aggregate is None else aggregate.snapshot
            if snapshot is not None:
                user_ids.update(snapshot.recipients)
            for user_id in user_ids:
                for pending in self.pending_sessions.for_user(user_id):
                    pending.is_stale = True

    def _apply_token_changes(self, commit: Commit) -> None:
        """End the sessions of revoked tokens. Those of a replaced one may identify again."""
        for change in (*commit.events, *commit.save):
            if isinstance(change, AuthSessionChange):
                self.router.send_to_user(change, None)
            if isinstance(change, AuthSessionChange | TokenRotation):
                # A thief's copy looks like the owner's, so no session moves to the new token.
                for session in self.by_user.get(change.user, ()):
                    if session.token == change.before:
                        self.pump.write_now(session)
                        self._invalidate(session)
        for entity in commit.delete:
            if isinstance(entity, Token):
                for pending in self.pending_sessions.for_user(entity.user_id):
                    if pending.session.token == entity.hash:
                        pending.revoked = True
                for session in self.by_user.get(entity.user_id, ()):
                    if session.token == entity.hash:
                        if session.is_guest:  # GUILD_DELETE tells them why their visit is over.
                            self.pump.write_now(session)
                        self._revoke(session)

    # New members

    def receive_join(self, notice: Commit) -> None:
        """Follow a guild or DM that a user has joined. The actual commit may arrive as well."""
        aggregate = self.runtime.aggregates.get(notice.aggregate_id)
        if aggregate is not None or not self._defer_new_dm(notice):
            self._add_new_members(notice)
            self._track_recipients(notice, aggregate)

    def _add_new_members(self, commit: Commit) -> None:
        for entity in commit.save:
            if isinstance(entity, Member):
                self._add_member(entity.user_id, commit.aggregate_id)
            elif isinstance(entity, Integration):  # A stranded bot may have a new sponsor.
                for session in self.by_user.get(entity.bot_id, ()):
                    self.add_to_guild_later(session, commit.aggregate_id)

    def _add_member(self, user_id: int, guild_id: int) -> None:
        for pending in self.pending_sessions.for_user(user_id):
            pending.joined_guilds.add(guild_id)
            pending.is_stale = True
        for session in self.by_user.get(user_id, ()):
            self.add_to_guild_later(session, guild_id)

    def add_to_guild_later(self, session: Session, guild_id: int) -> None:
        """Run `add_to_guild` in the background, if the guild is new and in the session's shard."""
        if not in_shard(guild_id, session.shard):
            self.presences.set_member(session.user_id, guild_id, is_member=True)
        elif session.cohort(guild_id) is None:
            self.joining[session] += 1
            self.runtime.tasks.start(self._add_or_invalidate(session, guild_id), name="welcome")

    async def _add_or_invalidate(self, session: Session, guild_id: int) -> None:
        try:
            await self.add_to_guild(session, guild_id)
        except (ApiError, StorageError):  # Nothing else would announce the guild.
            if self.sessions.get(session.id) is session and session.cohort(guild_id) is None:
                self._invalidate(session)
        finally:
            self.joining[session] -= 1
            if not self.joining[session]:
                del self.joining[session]

    async def add_to_guild(self, session: Session, guild_id: int) -> None:
        """Add a session to a guild that its user joined, and send GUILD_CREATE."""
        while True:
            if not (loaded := await self.load_guilds(session, [guild_id])):
                return
            aggregate, rosters = loaded[0], await self.load_rosters(session, loaded)
            if self.runtime.aggregates.get(guild_id) is aggregate:
                break
        snapshot = aggregate.snapshot
        if (
            snapshot is None
            or not snapshot.can_access(session.user_id)
            or self.sessions.get(session.id) is not session
            or session.cohort(guild_id) is not None
        ):
            return
        self.join_guild(session, aggregate)
        if ready.wants_guilds(session):
            roster = rosters.get(guild_id)
            self.send(session, ready.build_guild_create(session, aggregate, roster, joined=True))
        self.presences.set_member(session.user_id, guild_id, is_member=True)


def _lacks_members(snapshot: Snapshot | None, session: Session) -> bool:
    """Return whether a partial replica has evicted members that a session needs."""
    if snapshot is None or not snapshot.is_partial:
        return False
    return session.user_id not in snapshot.members or ready.needs_all_members(session)


def _changes_bots(aggregate: Aggregate, commit: Commit) -> bool:
    """Return whether a bot joined or left, which changes the guild's command list."""
    return any(
        type(event) in (GuildMemberAdd, GuildMemberRemove) and aggregate.user(event.user_id).bot
        for event in commit.events
    )


def _explain_removal(member: Member, commit: Commit) -> GuildDelete:
    """Return the event for a former member. It has no reason if they left voluntarily."""
    guild_id, user_id = member.guild_id, member.user_id
    result = GuildDelete(guild_id)
    for event in commit.events:
        if type(event) is GuildBanAdd and event.ban.user_id == user_id:
            return GuildDelete(guild_id, "banned")
        if isinstance(event, GuildMemberRemove) and event.kicked and event.user_id == user_id:
            result = GuildDelete(guild_id, "kicked", by_sso=event.by_sso)
    return result
