"""How a commit changes the threads of a snapshot."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.threads.models import Thread, ThreadCount, ThreadMember

THREAD_ENTITY_TYPES = frozenset({Channel, ThreadMember, ThreadCount})
"""Types whose objects can change threads. So can a deleted `Member`."""


def thread_rows(threads: Iterable[Thread]) -> list[Channel | ThreadCount | ThreadMember]:
    """Return the stored objects that threads consist of."""
    return [
        row
        for thread in threads
        for row in (thread.channel, thread.count, *thread.members.values())
    ]


def apply_thread_changes(
    before: Snapshot, save: Sequence[object], delete: Sequence[object]
) -> dict[str, object]:
    """Return the fields of a snapshot that hold threads, after a commit.

    Threads disappear with their channel, and their members with the membership in the guild.
    """
    loaded = before.threads | before.archived
    for entity in save:
        if isinstance(entity, Channel) and entity.is_thread:
            old = loaded.get(entity.id) or Thread(entity, {}, ThreadCount(thread_id=entity.id))
            loaded[entity.id] = replace(old, channel=entity)
    members: dict[int, dict[int, ThreadMember]] = {}

    def members_of(thread_id: int) -> dict[int, ThreadMember]:
        if thread_id not in members:
            members[thread_id] = dict(loaded[thread_id].members)
        return members[thread_id]

    for entity in save:
        if isinstance(entity, ThreadCount) and entity.thread_id in loaded:
            loaded[entity.thread_id] = replace(loaded[entity.thread_id], count=entity)
        elif isinstance(entity, ThreadMember) and entity.thread_id in loaded:
            members_of(entity.thread_id)[entity.user_id] = entity
    for entity in delete:
        if isinstance(entity, ThreadMember) and entity.thread_id in loaded:
            members_of(entity.thread_id).pop(entity.user_id, None)
    for thread_id, user_ids in ended_memberships(loaded.values(), delete).items():
        for user_id in user_ids:
            members_of(thread_id).pop(user_id, None)
    for thread_id, table in members.items():
        loaded[thread_id] = replace(loaded[thread_id], members=table)
    deleted = {entity.id for entity in delete if isinstance(entity, Channel)}
    threads: dict[int, Thread] = {}
    archived: dict[int, Thread] = {}
    for thread_id, thread in loaded.items():
        channel = thread.channel
        if thread_id not in deleted and channel.parent_id not in deleted:
            (archived if channel.archived else threads)[thread_id] = thread
    only_counted = not delete and all(isinstance(entity, ThreadCount) for entity in save)
    joined = before.joined if only_counted else None
    return {"threads": threads, "archived": archived, "joined": joined}


def ended_memberships(
    threads: Iterable[Thread], delete: Sequence[object]
) -> dict[int, tuple[int, ...]]:
    """Return the users whom threads lose because a commit removes them from the guild."""
    left = {entity.user_id for entity in delete if isinstance(entity, Member)}
    return {
        thread.channel.id: tuple(sorted(lost))
        for thread in (threads if left else ())
        if (lost := thread.members.keys() & left)
    }
