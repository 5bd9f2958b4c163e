"""Test data of what can be undone, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.ownership import OwnerAction
from hearth.core.guilds.roles import Role
from hearth.core.messages.erasure.models import ErasedMessage, Erasure, MessageCopy, RetainedTitle
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.moves import MessageLocation
from hearth.core.moderation.retention.models import RetentionLimits, RetentionRule
from hearth.core.moderation.undo import models
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.queries.erasure import ERASED_MESSAGES, ERASURES

GUILD, CHANNEL, ANN, BOB = 1000, 1002, 100, 101
ACTION, DELETED, MESSAGE = 950, 951, 952

action = models.ModeratorAction(
    id=ACTION,
    guild_id=GUILD,
    user_id=ANN,
    action_type=12,
    target_id=DELETED,
    reason="tidy",
    group_id=949,
    effects=(
        models.ChannelDeleted(DELETED),
        models.RoleDeleted(Role(id=953, guild_id=GUILD, name="old", permissions=1 << 50)),
        models.BanChanged(Ban(guild_id=GUILD, user_id=BOB, reason="spam"), added=True),
        models.MembersRemoved((BOB,)),
        models.FieldChanged("channel", CHANNEL, "topic", None, "new"),
        models.OverwriteChanged(CHANNEL, 953, Overwrite(953, 0, 1, 2), None),
        models.HoldersChanged(953, given=False, user_ids=(ANN,)),
        models.ChannelCreated(954, "spam"),
        models.RoleCreated(955, "evil"),
    ),
    undoes=949,
    undone=True,
)
message = models.RetainedMessage(
    id=MESSAGE,
    action_id=ACTION,
    channel_id=CHANNEL,
    author_id=BOB,
    record=b"\x01\x00",
    pinned_at_ms=7,
    marks=(models.RetainedMark(b"r\xf0", b"fire", (ANN, BOB)),),
)
_member = Member(guild_id=GUILD, user_id=BOB, joined_at_ms=3, nick="Bobby", roles=(953,))
_asset = Asset(path="a/b", hash="ab", blob=b"\x01" * 32, type="png", guild_id=GUILD, user_id=BOB)
membership = models.RetainedMember(action_id=ACTION, guild_id=GUILD, user_id=BOB, member=_member)
image = models.RetainedBlob(
    action_id=ACTION, name="a/b", blob=_asset.blob, user_id=BOB, asset=_asset
)
file = models.RetainedBlob(
    action_id=ACTION, name="956", blob=_asset.blob, message_id=MESSAGE, uploader_id=BOB, size=5
)
deleted = Channel(id=DELETED, guild_id=GUILD, type=0, name="deleted")
mark = models.DeletedChannel(channel_id=DELETED, action_id=ACTION)
title = RetainedTitle(thread_id=CHANNEL, action_id=ACTION, user_id=BOB, name="Spam")
copy = MessageCopy(
    channel_id=CHANNEL, id=957, source_channel_id=CHANNEL, source_id=MESSAGE, hidden=True
)
erasure = Erasure(user_id=BOB, state=1)
erased = ErasedMessage(channel_id=CHANNEL, id=958)
location = MessageLocation(id=958, channel_id=CHANNEL, former_channel_ids=(DELETED,))
transfer = OwnerAction(
    id=959,
    guild_id=GUILD,
    user_id=BOB,
    at_ms=1_760_000_000_000,
    is_deletion=False,
    automations=("5f1c",),
)
retention = RetentionRule(
    target_id=-CHANNEL,
    guild_id=GUILD,
    channel_id=CHANNEL,
    revision=1 << 60,
    limits=RetentionLimits(message_days=30, file_days=7, keep_pins=False),
    interim=RetentionLimits(message_days=90),
    wait_ms=5,
    clock_ms=1_760_000_000_000,
    author_id=ANN,
)

UNDOS: list[Struct] = [
    action,
    deleted,
    mark,
    membership,
    message,
    image,
    file,
    title,
    copy,
    retention,
    erasure,
    erased,
    location,
    transfer,
]

CHANGED_UNDOS: list[Struct] = [
    replace(action, undone=False),
    replace(message, marks=()),
    replace(membership, member=None),
    replace(image, asset=None),
    mark,
    replace(title, name="Ham"),
    replace(copy, hidden=False),
    replace(retention, wait_ms=0),
    replace(erasure, state=2),
    erased,
    location,
    replace(transfer, user_id=None),
]


async def stored_undos(directory: SqlMetadataStore) -> list[Struct]:
    """Return the records of `UNDOS` that still exist."""
    return [
        *await directory.get_moderator_actions(GUILD, [ACTION]),
        *(item for pair in await directory.list_deleted_channels(GUILD) for item in pair),
        *(await directory.list_retained_members([ACTION]))[ACTION],
        *await directory.list_retained_copies(MESSAGE),
        *(await directory.list_retained_blobs([ACTION]))[ACTION],
        *await directory.retained_titles([ACTION]),
        *await directory.copies_of([MESSAGE]),
        *await directory.retention_rules([-CHANNEL]),
        *await directory._few(ERASURES, ""),
        *await directory._few(ERASED_MESSAGES, ""),
        *(await directory.get_message_locations([location.id])).values(),
        *await directory.list_owner_actions(GUILD),
    ]
