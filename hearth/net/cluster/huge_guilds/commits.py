"""In a leader: attaches to a guild's commits the members that partial replicas need."""

import logging
from collections.abc import Iterable
from typing import cast

from msgspec.structs import replace

from hearth.core.commits import Commit, decode_commit, encode_commit
from hearth.core.events.base import Event
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.partial import (
    CommitMembers,
    MemberRows,
    has_partial_replicas,
    member_rows,
    members_required_by,
    replica_snapshot,
    summarize,
)
from hearth.core.threads.events import ThreadEvent
from hearth.core.users.models import User
from hearth.core.visibility import VisibilityIndex
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)


class CommitAnnotator:
    """Sets `Commit.members`. The bus must apply a commit locally before it encodes it."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        runtime.load_hooks.append(_add_summary)
        runtime.receivers.insert(0, self._annotate)
        for aggregate in runtime.aggregates.values():
            _add_summary(aggregate)

    def _annotate(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if aggregate is None or (snapshot := aggregate.snapshot) is None:
            return
        if commit.save:
            _add_summary(aggregate)
        if snapshot.summary is None:
            return
        required = {*members_required_by(commit.save)}
        if not has_partial_replicas(snapshot):
            snapshot.summary, required = None, snapshot.members
        mentioned = _UserRecorder(self._runtime, snapshot).render(commit.events)
        commit.members = CommitMembers(
            snapshot.summary, member_rows(snapshot, required), member_rows(snapshot, mentioned)
        )


def annotate_replay(runtime: Runtime, aggregate: Aggregate, frame: bytes | None) -> bytes | None:
    """Attach members to an encoded commit that was rebuilt from the journal."""
    snapshot = aggregate.snapshot
    if frame is None or snapshot is None or snapshot.summary is None:
        return frame
    commit = decode_commit(frame)
    mentioned = _UserRecorder(runtime, snapshot).render(commit.events)
    commit.members = CommitMembers(snapshot.summary, MemberRows(), member_rows(snapshot, mentioned))
    return encode_commit(commit)


def seed_snapshot(aggregate: Aggregate, user_id: int) -> Snapshot | None:
    """Return the snapshot with which a replica begins, for the first user who needs it."""
    snapshot = aggregate.snapshot
    if snapshot is None or snapshot.summary is None:
        return snapshot
    return replica_snapshot(snapshot, {user_id, *aggregate.member_cache.bots(snapshot)})


def _add_summary(aggregate: Aggregate) -> None:
    snapshot = aggregate.snapshot
    if snapshot is not None and snapshot.summary is None and has_partial_replicas(snapshot):
        snapshot.summary = summarize(snapshot.members.values())


class _UserRecorder(Aggregate):
    """Finds the users in events by rendering them, so that a new event type needs no declaration.

    A member object always comes with its user, so recording the users is enough.
    """

    def __init__(self, runtime: Runtime, snapshot: Snapshot) -> None:
        super().__init__(runtime, snapshot.required_guild.id)
        self._user_ids: set[int] = set()
        self._original = snapshot
        self.snapshot = replace(snapshot, users=cast("dict[int, User]", self))

    def render(self, events: Iterable[Event]) -> set[int]:
        for event in events:
            if isinstance(event, ThreadEvent) and self._original.thread(event.thread_id) is None:
                continue
            try:
                event.data(self)
            except Exception:  # The change is stored, so its commit must go out regardless.
                logger.exception("event not rendered guild=%d name=%s", self.id, event.name)
        return self._user_ids

    def user(self, user_id: int) -> User:
        self._user_ids.add(user_id)
        return super().user(user_id)

    def get(self, user_id: int) -> User | None:
        """Stand in for `Snapshot.users.get`."""
        self._user_ids.add(user_id)
        return self._original.users.get(user_id)

    # The log says nothing about users, and may not have loaded a channel that is new.

    def last_id(self, channel_id: int) -> int | None:
        return None

    def pinned(self, channel_id: int, message_id: int) -> bool:
        return False

    def last_pin_ms(self, channel_id: int) -> int | None:
        return None
