"""Test data of what moderators keep of people, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.models.desk import Arrival, FormerName, MemberFlag, ModeratorNote, Visit
from hearth.core.ports.directory import Directory

GUILD, ANN, BOB = 1000, 100, 101

arrival = Arrival(guild_id=GUILD, user_id=BOB, code="aB3", inviter_id=ANN)
former_name = FormerName(guild_id=GUILD, user_id=BOB, name="Röb", folded="röb", until_ms=1 << 41)
flag = MemberFlag(guild_id=GUILD, user_id=BOB)
note = ModeratorNote(id=930, guild_id=GUILD, user_id=BOB, author_id=ANN, content="Warned once")
visit = Visit(user_id=BOB, day=20_000)

DESKS: list[Struct] = [arrival, former_name, flag, note, visit]
CHANGED_DESKS: list[Struct] = [
    replace(arrival, code=None),
    replace(former_name, until_ms=2),
    flag,
    replace(note, content="Warned twice"),
    replace(visit, day=20_001),
]


async def stored_desks(directory: Directory) -> list[Struct | None]:
    """Return the records of `DESKS` that still exist."""
    return [
        await directory.arrival(GUILD, BOB),
        *await directory.former_names(BOB, GUILD),
        *[MemberFlag(guild_id=GUILD, user_id=each) for each in await directory.flagged(GUILD)],
        *await directory.moderator_notes(GUILD, BOB),
        *[Visit(user_id=BOB, day=day) for day in (await directory.visits([BOB])).values()],
    ]
