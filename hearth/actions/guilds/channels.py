"""Channels of a guild and their overwrites (Discord reference, "Channel", "Guild resource")."""

from collections.abc import Sequence
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.forums import forum_changes, forum_values
from hearth.actions.messages import private
from hearth.actions.messages.assets import PICTURE_BODY_BYTES
from hearth.actions.messages.reach import require_reachable
from hearth.actions.threads.changes import current_thread, delete_thread, update_thread
from hearth.core.commits import Noun
from hearth.core.effects import NAMED_BY_GUILD
from hearth.core.errors import (
    CANNOT_DELETE_CHANNEL,
    MAX_CHANNELS,
    MAX_OVERWRITES,
    NOT_A_TEXT_CHANNEL,
    UNKNOWN_OVERWRITE,
    Refused,
    invalid_form,
    lacking,
)
from hearth.core.events.base import Event
from hearth.core.events.guilds import ChannelUpdate, GuildUpdate
from hearth.core.events.presence import TypingStart
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import (
    MOST_CHANNELS,
    MOST_CHANNELS_PER_CATEGORY,
    MOST_OVERWRITES,
    NAMELESS,
    TEXT_CHANNELS,
    Channel,
    ChannelCreate,
    ChannelObject,
    ChannelPatch,
    ChannelType,
    Overwrite,
    OverwritePut,
    OverwriteType,
    channel_object,
    name_for,
    topic_problems,
)
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.private import PrivateChannelObject
from hearth.core.models.threads import ThreadObject
from hearth.core.models.webhooks import in_channel
from hearth.core.operations import operation
from hearth.core.patch import Change, changes
from hearth.core.permissions import ALL, P
from hearth.world.scopes import Audit, InChannel, InGuild, InMessages

AnyChannel = ChannelObject | ThreadObject | PrivateChannelObject


AUDITED = (
    "name",
    "type",
    "position",
    "parent_id",
    "topic",
    "nsfw",
    "rate_limit_per_user",
    "bitrate",
    "user_limit",
    "rtc_region",
    "video_quality_mode",
    "default_auto_archive_duration",
    "default_thread_rate_limit_per_user",
    "flags",
    "link_previews",
)


@operation("GET", "/guilds/{guild_id}/channels", anywhere=True)
async def list_guild_channels(here: InGuild) -> list[ChannelObject]:
    """Return the channels that the caller sees, without threads."""
    return [
        _object(here, channel)
        for channel in here.snapshot.channels.values()
        if here.permissions_in(channel) & P.VIEW_CHANNEL
    ]


@operation("GET", "/channels/{channel_id}")
async def get_channel(here: InChannel) -> AnyChannel:
    """Return one channel or thread."""
    if here.snapshot.guild is None:
        return private.shown(here, here.channel, here.who.user_id)
    if here.channel.is_thread:
        return await current_thread(here)
    return _object(here, here.channel)


@operation(
    "POST",
    "/guilds/{guild_id}/channels",
    needs=P.MANAGE_CHANNELS,
    commits=True,
    status=201,
)
async def create_guild_channel(here: InGuild, body: ChannelCreate) -> ChannelObject:
    """Create a channel. Without overwrites of its own, it copies those of its category."""
    channels = here.snapshot.channels
    if len(channels) >= MOST_CHANNELS:
        raise Refused(MAX_CHANNELS)
    values = body.values()
    kind = values.setdefault("type", ChannelType.GUILD_TEXT)
    values |= forum_values(here, kind, body)
    parent = category_of(here, values.get("parent_id"), kind)
    overwrites = values.pop("overwrites", None)
    # discord.py sends an empty list if a bot gives no overwrites.
    if overwrites:
        values["overwrites"] = overwrites = _known(overwrites)
        _may_overwrite(here, _givable(here, None, parent), (), overwrites)
    elif parent is not None:
        values["overwrites"] = inherited_overwrites(here, parent)
    if values.get("position") is None:
        values["position"] = _next_position(channels.values(), kind, values.get("parent_id"))
    if kind in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE):
        values.setdefault("bitrate", 64000)
        values.setdefault("user_limit", 0)
    channel = Channel(id=here.world.make_id(), guild_id=here.guild.id, **values)
    await here.commit(
        save=[channel],
        audit=[existence_audit(None, channel)],
    )
    return channel_object(channel, None)


@operation("PATCH", "/channels/{channel_id}", commits=True, body_bytes=PICTURE_BODY_BYTES)
async def update_channel(here: InChannel, body: ChannelPatch) -> AnyChannel:
    """Change a channel with MANAGE_CHANNELS, or change a thread or a group DM."""
    if here.snapshot.guild is None:
        return await private.update_private_channel(here, body)
    if here.channel.is_thread:
        return await update_thread(here, body)
    here.require(P.MANAGE_CHANNELS)
    before = here.channel
    values = body.values()
    if not values.get("name", "x"):
        raise invalid_form(NAMELESS)
    kind = values.get("type", before.type)
    # A name that is sent back unchanged stays, even if a new name would get another form.
    if "name" in values and values["name"] != before.name:
        values["name"] = name_for(kind, values["name"])
    if problems := list(topic_problems(kind, body.topic)):
        raise invalid_form(*problems)
    if kind != before.type and {kind, before.type} != {
        ChannelType.GUILD_TEXT,
        ChannelType.GUILD_ANNOUNCEMENT,
    }:
        raise invalid_form(
            (("type",), "BASE_TYPE_CHOICES", "Only text and announcement channels convert.")
        )
    if values.get("parent_id") is not None and values["parent_id"] != before.parent_id:
        category_of(here, values["parent_id"], kind)
    overwrites = values.pop("overwrites", None)
    if overwrites is not None:
        here.require(P.MANAGE_ROLES)
        values["overwrites"] = overwrites = _known(overwrites)
        _may_overwrite(here, _givable(here, before), before.overwrites, overwrites)
    after = replace(before, **values, **forum_values(here, kind, body, before))
    await _commit_change(here, before, after)
    return _object(here, after)


@operation("DELETE", "/channels/{channel_id}", commits=True)
async def delete_channel(here: InChannel) -> AnyChannel:
    """Delete a channel with MANAGE_CHANNELS or a thread, close a DM, or leave a group DM.

    The channels of a deleted category stay, without a category. A deleted channel can be restored
    until its time is over.
    """
    if here.snapshot.guild is None:
        return await private.leave_private_channel(here)
    if here.channel.is_thread:
        return await delete_thread(here)
    here.require(P.MANAGE_CHANNELS)
    channel = here.channel
    if is_needed(here.guild, channel.id):
        raise Refused(CANNOT_DELETE_CHANNEL)
    save: list[Noun] = []
    tell: list[Event] = []
    named = {name: None for name in NAMED_BY_GUILD if getattr(here.guild, name) == channel.id}
    if named:
        save.append(replace(here.guild, **named))
        tell.append(GuildUpdate())
    for child in here.snapshot.channels.values():
        if child.parent_id == channel.id:
            freed = replace(child, parent_id=None)
            save.append(freed)
            tell.append(ChannelUpdate(freed))
    await here.commit(
        save=save,
        hide=[channel, *in_channel(here.snapshot.webhooks.values(), channel.id)],
        audit=[existence_audit(channel, None)],
        tell=tell,
    )
    return _object(here, channel)


def is_needed(guild: Guild, channel_id: int) -> bool:
    """Return whether a guild with the feature COMMUNITY cannot do without a channel."""
    needed = guild.rules_channel_id, guild.public_updates_channel_id
    return "COMMUNITY" in guild.features and channel_id in needed


@operation(
    "PUT",
    "/channels/{channel_id}/permissions/{overwrite_id}",
    needs=P.MANAGE_ROLES,
    commits=True,
)
async def set_channel_permission_overwrite(
    here: InChannel, overwrite_id: int, body: OverwritePut
) -> None:
    """Set an overwrite for a role or member. Callers can change only permissions they have."""
    here.refuse_thread()
    before = here.channel
    old = next((each for each in before.overwrites if each.id == overwrite_id), None)
    kind = body.type if body.type is not UNSET and body.type is not None else None
    if kind is None:
        kind = old.type if old is not None else OverwriteType.ROLE
    (new,) = _known([Overwrite(overwrite_id, kind, body.allow or 0, body.deny or 0)])
    kept = [each for each in before.overwrites if each.id != overwrite_id]
    if old is None and len(kept) >= MOST_OVERWRITES:
        raise Refused(MAX_OVERWRITES)
    _may_overwrite(here, _givable(here, before), before.overwrites, [*kept, new])
    await _commit_change(here, before, replace(before, overwrites=(*kept, new)))


@operation(
    "DELETE",
    "/channels/{channel_id}/permissions/{overwrite_id}",
    needs=P.MANAGE_ROLES,
    commits=True,
)
async def delete_channel_permission_overwrite(here: InChannel, overwrite_id: int) -> None:
    """Delete an overwrite of a channel."""
    here.refuse_thread()
    before = here.channel
    kept = tuple(each for each in before.overwrites if each.id != overwrite_id)
    if len(kept) == len(before.overwrites):
        raise Refused(UNKNOWN_OVERWRITE)
    _may_overwrite(here, _givable(here, before), before.overwrites, kept)
    await _commit_change(here, before, replace(before, overwrites=kept))


@operation("POST", "/channels/{channel_id}/typing", needs=P.SEND_MESSAGES, rate=Rate(5, per=5))
async def trigger_typing_indicator(here: InMessages) -> None:
    """Show for ten seconds that the caller is typing."""
    if here.channel.type not in TEXT_CHANNELS:
        raise Refused(NOT_A_TEXT_CHANNEL)
    if here.snapshot.guild is None:
        await require_reachable(here)
    if here.member is not None:
        here.tell([TypingStart(here.channel.id, here.member, here.world.wall_ms() // 1000)])


async def _commit_change(here: InChannel, before: Channel, after: Channel) -> None:
    """Commit a changed channel; a category takes its synced channels along.

    All are in one commit, each with its own audit entries and events.
    """
    if after == before:
        return
    changed = [(before, after)]
    if after.overwrites != before.overwrites:
        changed += [
            (child, replace(child, overwrites=after.overwrites))
            for child in synced_channels(here.snapshot, before)
        ]
    await here.commit(
        save=[now for _, now in changed],
        audit=[
            audit
            for was, now in changed
            for audit in (*update_audits(was, now), *overwrite_audits(here, was, now))
        ],
        tell=[ChannelUpdate(now) for _, now in changed],
    )


def synced_channels(snapshot: Snapshot, category: Channel) -> list[Channel]:
    """Return the channels of a category that have the same overwrites as the category.

    Their order does not matter, nor do empty ones. (Reference, "Permission syncing".)
    """
    if category.type != ChannelType.GUILD_CATEGORY:
        return []
    same = _effective(category)
    return [
        channel
        for channel in snapshot.channels.values()
        if channel.parent_id == category.id and _effective(channel) == same
    ]


def _effective(channel: Channel) -> frozenset[Overwrite]:
    """Return the overwrites that allow or deny something. Clients leave empty ones behind."""
    return frozenset(each for each in channel.overwrites if each.allow or each.deny)


def inherited_overwrites(here: InGuild, category: Channel) -> tuple[Overwrite, ...]:
    """Return a category's overwrites for a channel to copy, if the caller sees the category."""
    if not here.sees_place(category.id):
        raise lacking(P.VIEW_CHANNEL)
    return category.overwrites


def may_overwrite(here: InGuild, channel: Channel, after: Sequence[Overwrite]) -> None:
    """Raise 50013 unless the caller may give a channel these overwrites."""
    _may_overwrite(here, _givable(here, channel), channel.overwrites, after)


def may_give(here: InGuild, channel: Channel, permissions: int) -> bool:
    """Return whether the caller may allow and deny these permissions in a channel."""
    return not permissions & ~_givable(here, channel)


def _known(overwrites: Sequence[Overwrite]) -> tuple[Overwrite, ...]:
    """Return overwrites without bits that stand for no permission."""
    return tuple(replace(each, allow=each.allow & ALL, deny=each.deny & ALL) for each in overwrites)


def _givable(here: InGuild, channel: Channel | None, parent: Channel | None = None) -> int:
    """Return the permissions that the caller may allow and deny in a channel.

    They are the caller's permissions in the guild, the category and the channel. MANAGE_ROLES is
    among them for administrators only. If an overwrite of the channel gives the caller
    MANAGE_ROLES, they are all permissions. A new channel has only its `parent`. (Reference, "Edit
    channel permissions" and "Create guild channel".)
    """
    member = here.member
    bits = here.permissions_in(None)
    if member is None or bits & P.ADMINISTRATOR:
        return ALL
    if channel is not None:
        own = {member.user_id, here.guild.id, *member.roles}
        if any(each.id in own and each.allow & P.MANAGE_ROLES for each in channel.overwrites):
            return ALL
        if channel.parent_id is not None:
            parent = here.snapshot.channels.get(channel.parent_id)
        bits |= here.permissions_in(channel)
    if parent is not None:
        bits |= here.permissions_in(parent)
    return bits & ~P.MANAGE_ROLES


def _may_overwrite(
    here: InGuild, givable: int, before: Sequence[Overwrite], after: Sequence[Overwrite]
) -> None:
    """Raise a refusal if a changed bit is not `givable`, or if a role or member does not exist."""
    if len(after) > MOST_OVERWRITES:
        raise Refused(MAX_OVERWRITES)
    old = {each.id: each for each in before}
    new = {each.id: each for each in after}
    for key in old.keys() | new.keys():
        was = old.get(key, Overwrite(key, 0))
        now = new.get(key, Overwrite(key, 0))
        if missing := (was.allow ^ now.allow | was.deny ^ now.deny) & ~givable:
            raise lacking(missing)
    for each in after:
        was = old.get(each.id)
        known = here.snapshot.roles if each.type == OverwriteType.ROLE else here.snapshot.members
        if each.id not in known and (was is None or was.type != each.type):
            raise Refused(UNKNOWN_OVERWRITE)


def category_of(
    here: InGuild, parent_id: int | None, kind: int, path: tuple[str | int, ...] = ("parent_id",)
) -> Channel | None:
    """Return the category that a channel is put into, or raise an error that names `path`."""
    if parent_id is None:
        return None
    parent = here.snapshot.channels.get(parent_id)
    problem: tuple[str, str] | None = None
    if kind == ChannelType.GUILD_CATEGORY:
        problem = "CHANNEL_PARENT_INVALID_PARENT", "Categories cannot have subcategories"
    elif parent is None:
        problem = "CHANNEL_PARENT_INVALID", "Category does not exist"
    elif parent.type != ChannelType.GUILD_CATEGORY:
        problem = "CHANNEL_PARENT_INVALID_TYPE", "Not a category"
    elif (
        sum(child.parent_id == parent_id for child in here.snapshot.channels.values())
        >= MOST_CHANNELS_PER_CATEGORY
    ):
        problem = (
            "CHANNEL_PARENT_MAX_CHANNELS",
            "Maximum number of channels in category reached (50)",
        )
    if problem is not None:
        raise invalid_form((path, problem[0], problem[1]))
    return parent


def _next_position(channels: Any, kind: int, parent_id: int | None) -> int:
    spoken = (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE)
    return 1 + max(
        (
            channel.position
            for channel in channels
            if channel.parent_id == parent_id and (channel.type in spoken) == (kind in spoken)
        ),
        default=-1,
    )


def _object(here: InGuild, channel: Channel) -> ChannelObject:
    """Return a guild channel for a reply."""
    home = here.home
    return channel_object(channel, home.last_id(channel.id), home.last_pin_ms(channel.id))


def _shown(before: Channel | None, after: Channel | None) -> list[Change]:
    return [
        Change(c.key, _text(c.key, c.old), _text(c.key, c.new))
        for c in changes(before, after, AUDITED)
    ] + forum_changes(before, after)


def _text(key: str, value: Any) -> Any:
    return str(value) if key == "parent_id" and value is not None else value


def existence_audit(before: Channel | None, after: Channel | None) -> Audit:
    """Return the audit entry for a channel that is created or deleted."""
    channel = before or after
    assert channel is not None
    action = AuditAction.CHANNEL_DELETE if before else AuditAction.CHANNEL_CREATE
    return Audit(action, channel.id, _shown(before, after), channel=channel)


def update_audits(before: Channel, after: Channel) -> list[Audit]:
    """Return the audit entry for changed fields of a channel, or nothing."""
    shown = [change for change in _shown(before, after) if change.moved]
    return [Audit(AuditAction.CHANNEL_UPDATE, after.id, shown)] if shown else []


def overwrite_audits(here: InGuild, before: Channel, after: Channel) -> list[Audit]:
    """Return an audit entry for each changed overwrite."""
    old = {each.id: each for each in before.overwrites}
    new = {each.id: each for each in after.overwrites}
    audits: list[Audit] = []
    for key in sorted(old.keys() | new.keys()):
        was, now = old.get(key), new.get(key)
        if was == now:
            continue
        action = AuditAction.CHANNEL_OVERWRITE_UPDATE
        if was is None:
            action = AuditAction.CHANNEL_OVERWRITE_CREATE
        elif now is None:
            action = AuditAction.CHANNEL_OVERWRITE_DELETE
        one = now or was
        assert one is not None
        options = {"id": str(key), "type": str(int(one.type))}
        role = here.snapshot.roles.get(key) if one.type == OverwriteType.ROLE else None
        if role is not None:
            options["role_name"] = role.name
        audits.append(
            Audit(
                action,
                after.id,
                [Change(name, _bits(was, name), _bits(now, name)) for name in ("allow", "deny")],
                options,
            )
        )
    return audits


def _bits(overwrite: Overwrite | None, name: str) -> str | None:
    return None if overwrite is None else str(getattr(overwrite, name))
