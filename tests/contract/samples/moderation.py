"""Sample moderation records, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.moderation.member_records import (
    FormerName,
    JoinSource,
    LastSeen,
    MemberFlag,
    ModeratorNote,
)
from hearth.store.metadata import SqlMetadataStore

GUILD, ANN, BOB = 1000, 100, 101

arrival = JoinSource(guild_id=GUILD, user_id=BOB, code="aB3", inviter_id=ANN, greeting=2)
former_name = FormerName(guild_id=GUILD, user_id=BOB, name="Röb", folded="röb", until_ms=1 << 41)
flag = MemberFlag(guild_id=GUILD, user_id=BOB)
note = ModeratorNote(id=930, guild_id=GUILD, user_id=BOB, author_id=ANN, content="Warned once")
visit = LastSeen(user_id=BOB, day=20_000)

MEMBER_RECORDS: list[Struct] = [arrival, former_name, flag, note, visit]
CHANGED_MEMBER_RECORDS: list[Struct] = [
    replace(arrival, code=None),
    replace(former_name, until_ms=2),
    flag,
    replace(note, content="Warned twice"),
    replace(visit, day=20_001),
]


async def stored_member_records(directory: SqlMetadataStore) -> list[Struct | None]:
    """Return the records of `MEMBER_RECORDS` that still exist."""
    return [
        await directory.get_join_source(GUILD, BOB),
        *await directory.list_former_names(BOB, GUILD),
        *[
            MemberFlag(guild_id=GUILD, user_id=item)
            for item in await directory.get_flagged_user_ids(GUILD)
        ],
        *await directory.list_moderator_notes(GUILD, BOB),
        *[
            LastSeen(user_id=BOB, day=day)
            for day in (await directory.get_last_seen_days([BOB])).values()
        ],
    ]
