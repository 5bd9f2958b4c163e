"""The part of the test data (`entities.py`) that imports store."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.imports.bridge.models import (
    Agreement,
    Audience,
    BridgeChange,
    BridgeConsent,
    BridgedChannel,
    BridgePair,
    BridgeStream,
    BridgeTitle,
)
from hearth.core.imports.foreign import ImportLoss
from hearth.core.imports.models import (
    ClosedChannel,
    ImportCounts,
    ImportCursor,
    ImportedEntity,
    ImportedPage,
    ImportRun,
    PreflightResult,
)
from hearth.store.metadata import SqlMetadataStore

GUILD, CHANNEL, ANN = 1000, 1002, 100

_losses = (ImportLoss(reason="message_id_taken", subject="täglich", count=2),)
stopped_import = ImportRun(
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
    checked=PreflightResult(
        counts=ImportCounts(messages=9), closed=(ClosedChannel(1 << 62, "a"),), losses=_losses
    ),
    done=ImportCounts(messages=2, file_bytes=1 << 40),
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
thing = ImportedEntity(guild_id=GUILD, kind="part", id=CHANNEL)
page = ImportedPage(channel_id=CHANNEL, first_id=1, last_id=1 << 62, ids=bytes(16))

bridged = BridgedChannel(
    id=CHANNEL,
    guild_id=GUILD,
    import_id=841,
    state="paused",
    reason="restored",
    webhook_id=1 << 62,
    webhook_token=b"\x00\xff",
    local_audience="here",
    remote_audience="there",
    first_id=5,
    resumed_id=6,
    skipped_id=(1 << 63) - 1,
    last_notice="Tschüs",
    agreement=Agreement(
        Audience(everyone=0, roles={1 << 62: 1024}, exempt=(7,), is_adult=True), ((8, -1, 0),)
    ),
    one_sided_ids=(1 << 62,),
    withheld_id=10,
)
title = BridgeTitle(id=CHANNEL, channel_id=CHANNEL, outbound=True, digest="digest")
stream = BridgeStream(id=CHANNEL, channel_id=CHANNEL, remote_id=1 << 62, last_id=7)
pair = BridgePair(
    channel_id=CHANNEL,
    id=8,
    stream_id=CHANNEL,
    remote_id=1 << 62,
    after_id=9,
    outbound=True,
    version="0/",
    removed=True,
)
change = BridgeChange(id=842, channel_id=CHANNEL, stream_id=CHANNEL, message_id=8, is_removal=True)
consent = BridgeConsent(guild_id=GUILD, user_id=ANN, enabled=True, changed_at_ms=1 << 41)

IMPORTS: list[Struct] = [
    page,
    thing,
    cursor,
    stopped_import,
    bridged,
    stream,
    pair,
    change,
    consent,
    title,
]

CHANGED_IMPORTS: list[Struct] = [
    replace(stopped_import, token=None, checked=None),
    replace(cursor, last_id=5),
    thing,
    replace(page, ids=bytes(8)),
    replace(bridged, webhook_token=None),
    replace(stream, last_id=8),
    replace(pair, removed=False),
    replace(change, message_id=9),
    replace(consent, enabled=False),
    replace(title, digest=""),
]


async def stored_imports(directory: SqlMetadataStore) -> list[Struct | None]:
    """Return the records of `IMPORTS` that still exist."""
    return [
        *await directory.list_import_runs(),
        *await directory.list_import_cursors(stopped_import.id),
        *await directory.list_imported_entities(GUILD),
        *await directory.list_imported_pages(CHANNEL, 0, 1 << 62),
        *await directory.list_bridged_channels(GUILD, stopped_import.id),
        *await directory.list_bridge_streams(CHANNEL),
        await directory.get_bridge_pair(CHANNEL, pair.id),
        *await directory.list_bridge_changes(CHANNEL, "removals", 9),
        *await directory.list_bridge_changes(CHANNEL, "edits", 9),
        *await directory.list_bridge_consents(ANN),
        *await directory.list_outbound_titles(CHANNEL),
    ]
