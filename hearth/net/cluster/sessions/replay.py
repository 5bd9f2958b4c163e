"""Turns a topic's past entries into the events that sessions would have received.

A copy of the replica is rewound with the entries' undo records. Then a hub of its own applies the
commits, so every event is routed by the permissions of its time.
"""

from collections.abc import Iterable, Iterator, Sequence, Set
from math import inf
from typing import NamedTuple

from msgspec.structs import replace

from hearth.core.commits import Commit, Entity, apply_commit, decode_commit
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.partial import MemberRows, borrow_members, keep_rows
from hearth.core.messages.dms.models import Recipient
from hearth.core.ports.broker import Broker, Position, Topic
from hearth.core.users.events import EventsLost
from hearth.core.users.models import User
from hearth.core.voice.events import CallDelete, VoiceStateUpdate
from hearth.net.cluster.bus.records import (
    Committed,
    Interrupted,
    Joined,
    Replayed,
    decode_entry,
    epoch_of,
)
from hearth.net.gateway import ready
from hearth.net.gateway.arrivals import GapError
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.guests import GuestCohort
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

MAX_GAP_ENTRIES = 10_000
"""A session that is further behind in one topic identifies again."""

_PAGE_SIZE = 256


class Change(NamedTuple):
    """A commit from a stream, and the commit that reverts it."""

    commit: Commit
    undo: Commit | None


async def read_changes(
    broker: Broker, topic: Topic, after: Position, to: Position, first_epoch: float
) -> list[Change]:
    """Return the changes between two positions. Raises `GapError`.

    The local replica has matched the leaders after `first_epoch`, so their takeovers lost nothing.
    """
    if after.generation != to.generation or not 0 <= to.offset - after.offset <= MAX_GAP_ENTRIES:
        raise GapError("the stream was lost, or has moved on too far")
    changes: list[Change] = []
    while after != to:
        page = await broker.read(topic, after, min(_PAGE_SIZE, to.offset - after.offset))
        if not page:
            raise GapError("the stream was trimmed")
        changes += (change for data in page for change in _decode_changes(data, first_epoch))
        after = Position(after.generation, after.offset + len(page))
    return changes


async def find_join(broker: Broker, topic: Topic, last: Position, user_id: int) -> Position | None:
    """Return the position before a user's latest join, or None if the stream doesn't have it."""
    end, size = last.offset, 1
    while end > max(0, last.offset - MAX_GAP_ENTRIES) and size:
        start = max(0, end - size)
        page = await broker.read(topic, Position(last.generation, start), end - start)
        if page is None:
            size //= 2
            continue
        for offset, data in reversed([*enumerate(page, start)]):
            changes = _decode_changes(data, -inf)  # `read_changes` judges the takeovers.
            created = (row for _, undo in changes if undo for row in undo.delete)
            if any(isinstance(r, Member | Recipient) and r.user_id == user_id for r in created):
                return Position(last.generation, offset)
        end, size = start, min(2 * size, _PAGE_SIZE)
    return None


def _decode_changes(data: bytes, first_epoch: float) -> Iterator[Change]:
    entry = decode_entry(data)
    if entry is None:
        raise GapError("an entry is from a newer version")
    for record in entry.records:
        if isinstance(record, Interrupted) and epoch_of(record.sequence) <= first_epoch:
            raise GapError("a leader failed during a commit")
        if isinstance(record, Committed | Joined | Replayed):
            if record.commit is None or (commit := decode_commit(record.commit)).unknown_types:
                raise GapError("a change is unknown")
            if EventsLost in map(type, commit.events):
                raise GapError("a leader failed before it published a user's events")
            undo = record.undo if isinstance(record, Committed) else b""
            yield Change(commit, decode_commit(undo) if undo else None)


def users_shown(changes: Iterable[Change]) -> Iterator[int]:
    """Yield the users that some changes may show, and that the current replica may lack."""
    for commit, _ in changes:
        # Unless they are loaded first, a commit's outdated rows would enter the user cache.
        rows = commit.members
        carried = (*rows.mentioned.users, *rows.required.users) if rows else ()
        for row in (*commit.save, *commit.delete, *carried):
            if isinstance(row, User):
                yield row.id
            elif isinstance(row, Member | Recipient):
                yield row.user_id


def needs_full_replica(
    now: Snapshot, changes: Sequence[Change], user_ids: Set[int], *, is_new: bool
) -> bool:
    """Return whether a replay for some users may show members that its commits don't carry."""
    if any(commit.members is None for commit, _ in changes):
        return True  # The guild had no partial replicas yet.
    undone = (row for _, undo in changes if undo for row in undo.delete)
    joined = {row.user_id for row in undone if isinstance(row, Member)}
    sends_guild = is_new or not joined.isdisjoint(user_ids)
    return sends_guild and ready.is_small(now.member_count - len(joined))


def copy_snapshot(snapshot: Snapshot) -> Snapshot:
    """Return a copy that shares no table which an aggregate's commits change in place."""
    return replace(
        snapshot,
        members=dict(snapshot.members),
        recipients=dict(snapshot.recipients),
        presences=dict(snapshot.presences),
    )


class ReplayHub(Hub):
    """Queues one topic's past events for stand-in sessions, with no other effect."""

    def __init__(self, runtime: Runtime, sessions: Iterable[Session]) -> None:
        super().__init__(runtime, revoke=lambda session: None, invalidate=lambda session: None)
        runtime.receivers.remove(self.receive)
        runtime.after_batch_hooks.remove(self.pump.wake)
        for session in sessions:
            self.join(session, (), ())
        self._aggregate = runtime.null_aggregate

    def replay_user(self, changes: Iterable[Change]) -> None:
        """Replay a user's topic."""
        for commit, _ in changes:
            aggregate = self.runtime.aggregates.get(commit.aggregate_id)
            with borrow_members(aggregate.snapshot if aggregate else None, commit.members):
                for event in commit.events:
                    self._route(event, aggregate, None)

    def rewind(
        self, aggregate_id: int, now: Snapshot, changes: Sequence[Change], voice: Sequence[Entity]
    ) -> None:
        """Go back to before `changes`. `voice` has the voice states that were known then."""
        snapshot = copy_snapshot(now)
        for commit, undo in reversed(changes):
            if undo is None:
                continue
            if snapshot.is_partial:  # The member count is wrong if an undone row is missing.
                keep_rows(snapshot, MemberRows([row for row in commit.save if type(row) is Member]))
            snapshot = apply_commit(snapshot, undo)
        self._aggregate = Aggregate(self.runtime, aggregate_id)
        self._aggregate.set_snapshot(apply_commit(snapshot, Commit(aggregate_id, 0, 0, voice)))

    def enter(self, session: Session, *, is_new: bool) -> None:
        """Let a session into the rewound guild if it has access. `is_new` sends GUILD_CREATE."""
        aggregate, snapshot = self._aggregate, self._snapshot
        if snapshot.guild is None or session.cohort(aggregate.id) is not None:
            return
        if snapshot.can_access(session.user_id):
            self.join_guild(session, aggregate)
            if is_new and ready.wants_guilds(session):
                session.push(ready.build_guild_create(session, aggregate, joined=True).payload)
        elif not is_new:
            raise GapError("a removal is not in the stream")

    def replay(self, commit: Commit) -> None:
        """Apply the aggregate's next commit. Raises `GapError`."""
        aggregate = self._aggregate
        if commit.save or commit.delete or commit.members:
            snapshot = apply_commit(self._snapshot, commit)
            aggregate.set_snapshot(snapshot, rebuild=commit.changes_visibility)
            aggregate.mark_cache_stale()
            if commit.members is not None:
                keep_rows(snapshot, commit.members.mentioned)
        for event in commit.events:
            if event.to == "messages" and self._snapshot.channel(event.channel_id) is None:
                raise GapError("an archived thread is no longer loaded")
        self.receive(aggregate, None, commit)
        for row in commit.save:
            user_id = row.user_id if isinstance(row, Member) else getattr(row, "bot_id", 0)
            for session in self.by_user.get(user_id, ()):
                self.enter(session, is_new=True)

    def end_lost_voice(self, now: Snapshot) -> Snapshot:
        """End the voice states that a failover has lost, except for the sessions' own users.

        Return the snapshot at the end of the replay, which still has them.
        """
        aggregate, snapshot = self._aggregate, self._snapshot
        lost = [state for i, state in snapshot.voice_states.items() if i not in now.voice_states]
        for session in self.sessions.values() if lost else ():
            others = [state for state in lost if state.user_id != session.user_id]
            if isinstance(guest := session.cohort(aggregate.id), GuestCohort):
                for state in others:
                    guest.route(VoiceStateUpdate(state, None, gone=True))
                continue
            if (visibility := aggregate.visibility) is not None:
                visible = cohort.visible if (cohort := session.cohort(aggregate.id)) else 0
                others = [state for state in others if visible & visibility.bit(state.channel_id)]
            elif not session.is_user or session.user_id not in snapshot.recipients:
                continue
            elif len(others) == len(lost) and not now.calls:
                ended = [*map(CallDelete, snapshot.calls.values())]
                self.router.send_all([session], ended, aggregate)
            left = [VoiceStateUpdate(state, None, gone=True) for state in others]
            self.router.send_all([session], left, aggregate)
        return snapshot

    @property
    def _snapshot(self) -> Snapshot:
        assert self._aggregate.snapshot is not None
        return self._aggregate.snapshot

    def _update_access(
        self, aggregate: Aggregate | None, guild: GuildSessions | None, commit: Commit
    ) -> None:
        if aggregate is not None and guild is not None:
            self._update_guild_access(aggregate, guild, commit)
