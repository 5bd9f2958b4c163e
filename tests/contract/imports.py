"""The part of the test data (`worlds.py`) that imports store."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.imports.foreign import Loss
from hearth.core.imports.state import (
    Check,
    ClosedChannel,
    Counts,
    Import,
    ImportCursor,
    ImportedPage,
    ImportedThing,
)
from hearth.core.ports.directory import Directory

GUILD, CHANNEL, ANN = 1000, 1002, 100

_losses = (Loss(reason="message_id_taken", subject="täglich", count=2),)
stopped_import = Import(
    id=841,
    state="stopped",
    kind="discord",
    path="old.zip",
    address="https://old.example",
    token=b"\x00\xff",
    source_guild_id=GUILD,
    guild_id=GUILD,
    name="Den",
    owner_id=ANN,
    follow=True,
    open_channels=True,
    checked=Check(counts=Counts(messages=9), closed=(ClosedChannel(1 << 62, "a"),), losses=_losses),
    done=Counts(messages=2, file_bytes=1 << 40),
    messages_read=4,
    phase="messages",
    channel="täglich",
    losses=_losses,
    reason="disk_full",
    subject="täglich",
    worked_ms=1 << 33,
    started_at_ms=1 << 41,
    fetched_at_ms=1 << 42,
)
cursor = ImportCursor(import_id=841, channel_id=CHANNEL, last_id=1 << 62)
thing = ImportedThing(guild_id=GUILD, kind="part", id=CHANNEL)
page = ImportedPage(channel_id=CHANNEL, first_id=1, last_id=1 << 62, ids=bytes(16))

IMPORTS: list[Struct] = [page, thing, cursor, stopped_import]

CHANGED_IMPORTS: list[Struct] = [
    replace(stopped_import, token=None, checked=None),
    replace(cursor, last_id=5),
    thing,
    replace(page, ids=bytes(8)),
]


async def stored_imports(directory: Directory) -> list[Struct | None]:
    """Return the records of `IMPORTS` that still exist."""
    return [
        *await directory.import_runs(),
        *await directory.import_cursors(stopped_import.id),
        *await directory.imported_things(GUILD),
        *await directory.imported_pages(CHANNEL, 0, 1 << 62),
    ]
