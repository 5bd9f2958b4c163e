"""Test data of a thread, in which no field of threads has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel
from hearth.core.threads.models import ThreadCount, ThreadMember
from hearth.core.threads.snapshots import thread_rows
from hearth.store.metadata import SqlMetadataStore

GUILD, CHANNEL, BOB, THREAD = 1000, 1002, 101, 930

thread = Channel(
    id=THREAD,
    guild_id=GUILD,
    type=12,
    name="Café",
    name_words="cafe",
    parent_id=CHANNEL,
    owner_id=BOB,
    archived=True,
    locked=True,
    invitable=False,
    contact=True,
    auto_archive_duration=60,
    archive_changed_ms=1_760_000_000_007,
    created_at_ms=1_760_000_000_006,
    applied_tags=(1, 2),
    answer_id=933,
    answer_post_id=920,
)
joined = ThreadMember(thread_id=THREAD, user_id=BOB, guild_id=GUILD, joined_at_ms=1_760_000_000_006)
count = ThreadCount(
    thread_id=THREAD,
    starter_id=931,
    messages=2,
    sent=3,
    last_id=934,
    is_summarized=True,
    last_reply_id=934,
    last_author_id=BOB,
    other_reply_id=933,
    solved=True,
)

THREADS: list[Struct] = [count, joined, thread]
CHANGED_THREADS: list[Struct] = [
    replace(count, messages=1),
    replace(joined, joined_at_ms=5),
    replace(thread, locked=False),
]


async def stored_threads(directory: SqlMetadataStore) -> list[Struct]:
    """Return the records of `THREADS` that still exist."""
    return [*thread_rows(await directory.threads(GUILD, [THREAD]))]
