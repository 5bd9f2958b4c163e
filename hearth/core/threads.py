"""How a commit changes the threads of a snapshot."""

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.threads import Thread, ThreadCount, ThreadMember

CHANGING = frozenset({Channel, ThreadMember, ThreadCount})
"""Types whose objects can change threads. So can a deleted `Member`."""


def rows_of(threads: Iterable[Thread]) -> list[Channel | ThreadCount | ThreadMember]:
    """Return the stored objects that threads consist of."""
    return [row for each in threads for row in (each.channel, each.count, *each.members.values())]


def threads_after(
    before: Snapshot, save: Sequence[object], delete: Sequence[object]
) -> dict[str, object]:
    """Return the fields of a snapshot that hold threads, after a commit.

    Threads disappear with their channel, and their members with the membership in the guild.
    """
    held = before.threads | before.archived
    for noun in save:
        if isinstance(noun, Channel) and noun.is_thread:
            old = held.get(noun.id) or Thread(noun, {}, ThreadCount(thread_id=noun.id))
            held[noun.id] = replace(old, channel=noun)
    members: dict[int, dict[int, ThreadMember]] = {}

    def members_of(thread_id: int) -> dict[int, ThreadMember]:
        if thread_id not in members:
            members[thread_id] = dict(held[thread_id].members)
        return members[thread_id]

    for noun in save:
        if isinstance(noun, ThreadCount) and noun.thread_id in held:
            held[noun.thread_id] = replace(held[noun.thread_id], count=noun)
        elif isinstance(noun, ThreadMember) and noun.thread_id in held:
            members_of(noun.thread_id)[noun.user_id] = noun
    for noun in delete:
        if isinstance(noun, ThreadMember) and noun.thread_id in held:
            members_of(noun.thread_id).pop(noun.user_id, None)
    for thread_id, user_ids in memberships_ended(held.values(), delete).items():
        for user_id in user_ids:
            members_of(thread_id).pop(user_id, None)
    for thread_id, table in members.items():
        held[thread_id] = replace(held[thread_id], members=table)
    gone = {noun.id for noun in delete if isinstance(noun, Channel)}
    threads: dict[int, Thread] = {}
    archived: dict[int, Thread] = {}
    for thread_id, thread in held.items():
        channel = thread.channel
        if thread_id not in gone and channel.parent_id not in gone:
            (archived if channel.archived else threads)[thread_id] = thread
    only_counted = not delete and all(isinstance(noun, ThreadCount) for noun in save)
    joined = before.joined if only_counted else None
    return {"threads": threads, "archived": archived, "joined": joined}


def memberships_ended(
    threads: Iterable[Thread], delete: Sequence[object]
) -> dict[int, tuple[int, ...]]:
    """Return the users whom threads lose because a commit removes them from the guild."""
    left = {noun.user_id for noun in delete if isinstance(noun, Member)}
    return {
        thread.channel.id: tuple(sorted(lost))
        for thread in (threads if left else ())
        if (lost := thread.members.keys() & left)
    }
