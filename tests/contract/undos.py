"""Test data of what can be undone, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.models import undo
from hearth.core.models.assets import Asset
from hearth.core.models.bans import Ban
from hearth.core.models.channels import Channel, Overwrite
from hearth.core.models.erasure import Copy, Erasure, KeptTitle
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.store.directory import SqlDirectory
from hearth.store.directory.erasure import ERASURES

GUILD, CHANNEL, ANN, BOB = 1000, 1002, 100, 101
ACTION, DELETED, MESSAGE = 950, 951, 952

action = undo.ModeratorAction(
    id=ACTION,
    guild_id=GUILD,
    user_id=ANN,
    action_type=12,
    target_id=DELETED,
    reason="tidy",
    effects=(
        undo.ChannelDeleted(DELETED),
        undo.RoleDeleted(Role(id=953, guild_id=GUILD, name="old", permissions=1 << 50)),
        undo.BanChanged(Ban(guild_id=GUILD, user_id=BOB, reason="spam"), added=True),
        undo.MembersRemoved((BOB,)),
        undo.FieldChanged("channel", CHANNEL, "topic", None, "new"),
        undo.OverwriteChanged(CHANNEL, 953, Overwrite(953, 0, 1, 2), None),
        undo.HoldersChanged(953, given=False, user_ids=(ANN,)),
        undo.ChannelCreated(954, "spam"),
        undo.RoleCreated(955, "evil"),
    ),
    undoes=949,
    undone=True,
)
message = undo.KeptMessage(
    id=MESSAGE,
    action_id=ACTION,
    channel_id=CHANNEL,
    author_id=BOB,
    record=b"\x01\x00",
    pinned_at_ms=7,
    marks=(undo.KeptMark(b"r\xf0", b"fire", (ANN, BOB)),),
)
_member = Member(guild_id=GUILD, user_id=BOB, joined_at_ms=3, nick="Bobby", roles=(953,))
_asset = Asset(path="a/b", hash="ab", blob=b"\x01" * 32, type="png", guild_id=GUILD, user_id=BOB)
membership = undo.KeptMember(action_id=ACTION, guild_id=GUILD, user_id=BOB, member=_member)
picture = undo.KeptBlob(action_id=ACTION, name="a/b", blob=_asset.blob, user_id=BOB, asset=_asset)
file = undo.KeptBlob(action_id=ACTION, name="956", blob=_asset.blob, message_id=MESSAGE)
deleted = Channel(id=DELETED, guild_id=GUILD, type=0, name="deleted")
mark = undo.DeletedChannel(channel_id=DELETED, action_id=ACTION)
title = KeptTitle(thread_id=CHANNEL, action_id=ACTION, user_id=BOB, name="Spam")
copy = Copy(channel_id=CHANNEL, id=957, source_channel_id=CHANNEL, source_id=MESSAGE, hidden=True)
erasure = Erasure(user_id=BOB, state=1)

UNDOS: list[Struct] = [
    action,
    deleted,
    mark,
    membership,
    message,
    picture,
    file,
    title,
    copy,
    erasure,
]

CHANGED_UNDOS: list[Struct] = [
    replace(action, undone=False),
    replace(message, marks=()),
    replace(membership, member=None),
    replace(picture, asset=None),
    mark,
    replace(title, name="Ham"),
    replace(copy, hidden=False),
    replace(erasure, state=2),
]


async def stored_undos(directory: SqlDirectory) -> list[Struct]:
    """Return the records of `UNDOS` that still exist."""
    return [
        *await directory.moderator_actions(GUILD, [ACTION]),
        *(each for pair in await directory.deleted_channels(GUILD) for each in pair),
        *await directory.kept_members(ACTION),
        *await directory.kept_copies(MESSAGE),
        *await directory.kept_blobs(ACTION),
        *await directory.kept_titles([ACTION]),
        *await directory.copies_of([MESSAGE]),
        *await directory._few(ERASURES, ""),
    ]
