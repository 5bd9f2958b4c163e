"""Undo records, with which a worker rewinds a copy of its replica to an earlier commit."""

from hearth.core.commits import SNAPSHOT_TABLES, Commit, Entity
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.threads.models import ThreadMember
from hearth.core.threads.snapshots import ended_memberships, thread_rows
from hearth.core.users.models import User


def undo_commit(before: Snapshot, commit: Commit) -> Commit | None:
    """Return the commit that reverts one that is not yet applied, or None if none is needed.

    Users, presences and the counters of threads are not reverted.
    """
    restored: list[Entity] = []
    created: list[Entity] = []
    for index, entity in enumerate((*commit.save, *commit.delete)):
        previous = _previous_rows(before, entity)
        if previous:
            restored += previous
        elif previous is not None and index < len(commit.save):
            created.append(entity)
    if commit.delete:  # Threads go with their channel, and memberships with their member.
        threads = before.threads | before.archived
        parents = {entity.id for entity in commit.delete if isinstance(entity, Channel)}
        restored += thread_rows(t for t in threads.values() if t.channel.parent_id in parents)
        for thread_id, user_ids in ended_memberships(threads.values(), commit.delete).items():
            restored += [threads[thread_id].members[user_id] for user_id in user_ids]
    return Commit(commit.aggregate_id, 0, 0, restored, created) if restored or created else None


def _previous_rows(before: Snapshot, entity: Entity) -> list[Entity] | None:
    """Return the rows that an entity replaces, or None if its type is not reverted."""
    row: Entity | None
    if isinstance(entity, Guild):
        row = before.guild
    elif isinstance(entity, Channel) and entity.is_thread:
        # All rows, because a new leader forgets archived threads without a commit.
        thread = before.thread(entity.id)
        return [*thread_rows([thread] if thread else [])]
    elif isinstance(entity, ThreadMember):
        thread = before.thread(entity.thread_id)
        row = None if thread is None else thread.members.get(entity.user_id)
    elif type(entity) in SNAPSHOT_TABLES and not isinstance(entity, User):
        table, key = SNAPSHOT_TABLES[type(entity)]
        row = getattr(before, table).get(getattr(entity, key))
    else:
        return None
    return [] if row is None else [row]
