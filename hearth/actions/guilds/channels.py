"""Channels of a guild and their overwrites (Discord reference, "Channel", "Guild resource")."""

from collections.abc import Container, Sequence
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.forums import forum_changes, forum_values
from hearth.actions.messages import dms
from hearth.actions.messages.files.assets import IMAGE_BODY_BYTES
from hearth.actions.threads.update import delete_thread, render_current_thread, update_thread
from hearth.core.commits import Entity
from hearth.core.community.archive.rules import ARCHIVE_FIELDS
from hearth.core.errors import (
    CANNOT_DELETE_CHANNEL,
    MAX_CHANNELS,
    MAX_OVERWRITES,
    NOT_A_TEXT_CHANNEL,
    UNKNOWN_OVERWRITE,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import (
    COMMON_SETTINGS,
    EMPTY_NAME_PROBLEM,
    LOBBY_PROBLEM,
    MAX_CHANNEL_OVERWRITES,
    MAX_CHANNELS_PER_CATEGORY,
    MAX_GUILD_CHANNELS,
    TEXT_CHANNELS,
    Channel,
    ChannelCreateForm,
    ChannelObject,
    ChannelPatch,
    ChannelType,
    Overwrite,
    OverwritePut,
    OverwriteType,
    channel_object,
    encryption_problems,
    normalize_channel_name,
    topic_problems,
)
from hearth.core.guilds.events import ChannelUpdate, GuildUpdate
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.messages.dms.models import DmChannelObject
from hearth.core.moderation.undo.effects import GUILD_CHANNEL_FIELDS
from hearth.core.operations import operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import ALL_PERMISSIONS, P, requested_permissions
from hearth.core.rate_limits import Rate
from hearth.core.threads.models import ThreadObject
from hearth.core.users.events import TypingStart
from hearth.core.webhooks.models import webhooks_in_channel
from hearth.runtime.refetch import refetch
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope, MessageScope

AnyChannel = ChannelObject | ThreadObject | DmChannelObject


AUDITED_FIELDS = ["name", "type", "position", "parent_id", *(each.name for each in COMMON_SETTINGS)]
AUDITED_FIELDS.insert(AUDITED_FIELDS.index("link_previews"), "flags")  # Its place in every entry.


@operation("GET", "/guilds/{guild_id}/channels", runs_on="any_worker")
async def list_guild_channels(scope: GuildScope) -> list[ChannelObject]:
    """Return the channels that the caller can see, without threads."""
    return [
        _render_channel(scope, channel)
        for channel in scope.snapshot.channels.values()
        if scope.permissions_in(channel) & P.VIEW_CHANNEL
    ]


@operation("GET", "/channels/{channel_id}")
async def get_channel(scope: ChannelScope) -> AnyChannel:
    """Return one channel or thread."""
    if scope.snapshot.guild is None:
        return dms.render_dm(scope, scope.channel, scope.caller.user_id)
    if scope.channel.is_thread:
        return await render_current_thread(scope)
    return _render_channel(scope, scope.channel)


@operation(
    "POST",
    "/guilds/{guild_id}/channels",
    needs=P.MANAGE_CHANNELS,
    lock="call",
    status=201,
    retry=refetch(Channel, get_channel),
)
async def create_guild_channel(scope: GuildScope, body: ChannelCreateForm) -> ChannelObject:
    """Create a channel. Without overwrites of its own, it copies those of its category."""
    channels = scope.snapshot.channels
    if len(channels) >= MAX_GUILD_CHANNELS:
        raise ApiError(MAX_CHANNELS)
    values = body.values()
    kind = values.setdefault("type", ChannelType.GUILD_TEXT)
    values |= forum_values(scope, kind, body)
    parent = require_category(scope, values.get("parent_id"), kind)
    overwrites = values.pop("overwrites", None)
    # discord.py sends an empty list if a bot gives no overwrites.
    if overwrites:
        values["overwrites"] = overwrites = _requested_overwrites(scope, (), overwrites)
        _validate_overwrites(scope, _grantable_permissions(scope, None, parent), (), overwrites)
    elif parent is not None:
        values["overwrites"] = inherited_overwrites(scope, parent)
    if values.get("position") is None:
        values["position"] = _next_position(channels.values(), kind, values.get("parent_id"))
    if kind in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE):
        values.setdefault("bitrate", 64000)
        values.setdefault("user_limit", 0)
    channel = Channel(id=scope.runtime.make_id(), guild_id=scope.guild.id, **values)
    await scope.commit(
        save=[channel],
        audit=[channel_lifecycle_audit(None, channel)],
    )
    return channel_object(channel, None)


@operation(
    "PATCH",
    "/channels/{channel_id}",
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
)
async def update_channel(scope: ChannelScope, body: ChannelPatch) -> AnyChannel:
    """Update a channel with MANAGE_CHANNELS, or change a thread or a group DM."""
    if problems := list(encryption_problems(scope.channel.type, body.voice_encryption)):
        raise invalid_form(*problems)
    _reject_inapplicable_restrictions(scope, body)
    if scope.snapshot.guild is None:
        return await dms.update_group_dm(scope, body)
    if scope.channel.is_thread:
        return await update_thread(scope, body)
    scope.require(P.MANAGE_CHANNELS)
    before = scope.channel
    values = body.values()
    if not values.get("name", "x"):
        raise invalid_form(EMPTY_NAME_PROBLEM)
    kind = values.get("type", before.type)
    # Do not normalize a name that the client sent back unchanged.
    if "name" in values and values["name"] != before.name:
        values["name"] = normalize_channel_name(kind, values["name"])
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
        require_category(scope, values["parent_id"], kind)
    overwrites = values.pop("overwrites", None)
    if overwrites is not None:
        scope.require(P.MANAGE_ROLES)
        overwrites = _requested_overwrites(scope, before.overwrites, overwrites)
        values["overwrites"] = overwrites
        _validate_overwrites(
            scope, _grantable_permissions(scope, before), before.overwrites, overwrites
        )
    after = replace(before, **values, **forum_values(scope, kind, body, before))
    await _commit_change(scope, before, after)
    if after.temporary and scope.aggregate.snapshot:
        after = scope.aggregate.snapshot.channels[after.id]  # The commit derives its overwrites.
    return _render_channel(scope, after)


def _reject_inapplicable_restrictions(scope: ChannelScope, body: ChannelPatch) -> None:
    """Reject a restriction that this type of channel cannot have, so that nobody relies on it."""
    channel = scope.channel
    if body.locked and not channel.is_thread:
        text = "Only threads can be locked. Deny SEND_MESSAGES instead."
        raise invalid_form((("locked",), "CHANNEL_TYPE_INVALID", text))
    if body.creates_rooms and (
        channel.type != ChannelType.GUILD_VOICE
        or channel.temporary
        or channel.id == scope.guild.afk_channel_id
    ):
        raise invalid_form(LOBBY_PROBLEM)
    if channel.is_thread or scope.snapshot.guild is None:
        text = "Threads and DMs can't have this setting. A thread follows its channel."
        if body.permission_overwrites:
            raise invalid_form((("permission_overwrites",), "CHANNEL_TYPE_INVALID", text))
        if body.nsfw and not scope.snapshot.is_age_restricted(channel.id):
            raise invalid_form((("nsfw",), "CHANNEL_TYPE_INVALID", text))


@operation("DELETE", "/channels/{channel_id}", lock="call")
async def delete_channel(scope: ChannelScope) -> AnyChannel:
    """Delete a channel (with MANAGE_CHANNELS) or a thread, close a DM, or leave a group DM.

    Deleting a category keeps its channels. A deleted channel can be restored during the undo
    period.
    """
    if scope.snapshot.guild is None:
        return await dms.leave_dm(scope)
    if scope.channel.is_thread:
        return await delete_thread(scope)
    scope.require(P.MANAGE_CHANNELS)
    channel = scope.channel
    if is_required_channel(scope.guild, channel.id):
        raise ApiError(CANNOT_DELETE_CHANNEL)
    save: list[Entity] = []
    events: list[Event] = []
    cleared = {
        name: None for name in GUILD_CHANNEL_FIELDS if getattr(scope.guild, name) == channel.id
    }
    if cleared:
        save.append(replace(scope.guild, **cleared))
        events.append(GuildUpdate())
    for child in scope.snapshot.channels.values():
        if child.parent_id == channel.id:
            uncategorized = replace(child, parent_id=None)
            save.append(uncategorized)
            events.append(ChannelUpdate(uncategorized))
    await scope.commit(
        save=save,
        hide=[channel, *webhooks_in_channel(scope.snapshot.webhooks.values(), channel.id)],
        audit=[channel_lifecycle_audit(channel, None)],
        events=events,
    )
    return _render_channel(scope, channel)


def is_required_channel(guild: Guild, channel_id: int) -> bool:
    """Return whether the COMMUNITY feature requires this channel."""
    needed = guild.rules_channel_id, guild.public_updates_channel_id
    return "COMMUNITY" in guild.features and channel_id in needed


@operation(
    "PUT", "/channels/{channel_id}/permissions/{overwrite_id}", needs=P.MANAGE_ROLES, lock="call"
)
async def set_channel_permission_overwrite(
    scope: ChannelScope, overwrite_id: int, body: OverwritePut
) -> None:
    """Set an overwrite for a role or member. Callers can change only permissions they have."""
    scope.reject_thread()
    before = scope.channel
    old = next((overwrite for overwrite in before.overwrites if overwrite.id == overwrite_id), None)
    kind = body.type if body.type is not UNSET and body.type is not None else None
    if kind is None:
        kind = old.type if old is not None else OverwriteType.ROLE
    requested = Overwrite(overwrite_id, kind, body.allow or 0, body.deny or 0)
    (new,) = _requested_overwrites(scope, before.overwrites, [requested])
    remaining = [overwrite for overwrite in before.overwrites if overwrite.id != overwrite_id]
    if old is None and len(remaining) >= MAX_CHANNEL_OVERWRITES:
        raise ApiError(MAX_OVERWRITES)
    _validate_overwrites(
        scope, _grantable_permissions(scope, before), before.overwrites, [*remaining, new]
    )
    await _commit_change(scope, before, replace(before, overwrites=(*remaining, new)))


@operation(
    "DELETE", "/channels/{channel_id}/permissions/{overwrite_id}", needs=P.MANAGE_ROLES, lock="call"
)
async def delete_channel_permission_overwrite(scope: ChannelScope, overwrite_id: int) -> None:
    """Delete an overwrite of a channel."""
    scope.reject_thread()
    before = scope.channel
    remaining = tuple(overwrite for overwrite in before.overwrites if overwrite.id != overwrite_id)
    if len(remaining) == len(before.overwrites):
        raise ApiError(UNKNOWN_OVERWRITE)
    _validate_overwrites(scope, _grantable_permissions(scope, before), before.overwrites, remaining)
    await _commit_change(scope, before, replace(before, overwrites=remaining))


@operation(
    "POST", "/channels/{channel_id}/typing", needs=P.SEND_MESSAGES, rate=Rate(5, per=5), guests=True
)
async def trigger_typing_indicator(scope: MessageScope) -> None:
    """Show for ten seconds that the caller is typing."""
    if scope.channel.type not in TEXT_CHANNELS:
        raise ApiError(NOT_A_TEXT_CHANNEL)
    if scope.member is not None:
        scope.publish(
            [TypingStart(scope.channel.id, scope.member, scope.runtime.wall_ms() // 1000)]
        )


async def _commit_change(scope: ChannelScope, before: Channel, after: Channel) -> None:
    """Commit a channel update, and copy a category's overwrites to its synced channels.

    This is one commit, with audit entries and events for each channel.
    """
    if after == before:
        return
    changed = [(before, after)]
    if after.overwrites != before.overwrites:
        changed += [
            (child, replace(child, overwrites=after.overwrites))
            for child in synced_channels(scope.snapshot, before)
        ]
    await scope.commit(
        save=[current for _, current in changed],
        audit=[
            audit
            for previous, current in changed
            for audit in (
                *update_audits(previous, current),
                *overwrite_audits(scope, previous, current),
            )
        ],
        events=[ChannelUpdate(current) for _, current in changed],
    )


def synced_channels(snapshot: Snapshot, category: Channel) -> list[Channel]:
    """Return the channels of a category that have the same overwrites as the category.

    Their order does not matter, nor do empty ones. (Reference, "Permission syncing".)
    Voice rooms follow their category in another way.
    """
    if category.type != ChannelType.GUILD_CATEGORY:
        return []
    same = _effective_overwrites(category)
    return [
        channel
        for channel in snapshot.channels.values()
        if channel.parent_id == category.id
        and channel.temporary is None
        and _effective_overwrites(channel) == same
    ]


def _effective_overwrites(channel: Channel) -> frozenset[Overwrite]:
    """Return the overwrites that allow or deny something. Clients leave empty ones behind."""
    return frozenset(
        overwrite for overwrite in channel.overwrites if overwrite.allow or overwrite.deny
    )


def inherited_overwrites(scope: GuildScope, category: Channel) -> tuple[Overwrite, ...]:
    """Return a category's overwrites for a channel to copy, if the caller can see the category."""
    if not scope.can_view(category.id):
        raise missing_permissions(P.VIEW_CHANNEL)
    return category.overwrites


def require_overwrite_permission(
    scope: GuildScope, channel: Channel, after: Sequence[Overwrite]
) -> None:
    """Raise 50013 unless the caller may give a channel these overwrites."""
    _validate_overwrites(scope, _grantable_permissions(scope, channel), channel.overwrites, after)


def can_grant(scope: GuildScope, channel: Channel, permissions: int) -> bool:
    """Return whether the caller may allow and deny these permissions in a channel."""
    return not permissions & ~_grantable_permissions(scope, channel)


def _requested_overwrites(
    scope: GuildScope, before: Sequence[Overwrite], requested: Sequence[Overwrite]
) -> tuple[Overwrite, ...]:
    """Return the requested overwrites as they are stored. See `requested_permissions`."""
    existing, by_bot = {overwrite.id: overwrite for overwrite in before}, scope.caller.kind == "bot"
    result: list[Overwrite] = []
    for new in requested:
        # A new overwrite keeps its denials, so that a bot's copy of a channel allows no more.
        old = existing.get(new.id) or replace(new, allow=0)
        allow = requested_permissions(new.allow, before=old.allow, by_bot=by_bot)
        deny = requested_permissions(new.deny, before=old.deny, by_bot=by_bot)
        result.append(replace(new, allow=allow, deny=deny))
    return tuple(result)


def _grantable_permissions(
    scope: GuildScope, channel: Channel | None, parent: Channel | None = None
) -> int:
    """Return the permissions that the caller may allow and deny in a channel.

    They are the caller's permissions in the guild, the category and the channel. MANAGE_ROLES is
    among them for administrators only. If an overwrite of the channel gives the caller
    MANAGE_ROLES, they are all permissions. A new channel has only its `parent`. (Reference, "Edit
    channel permissions" and "Create guild channel".)
    """
    member = scope.member
    bits = scope.permissions_in(None)
    if member is None or bits & P.ADMINISTRATOR:
        return ALL_PERMISSIONS
    if channel is not None:
        own_ids = {member.user_id, scope.guild.id, *member.roles}
        if any(
            overwrite.id in own_ids and overwrite.allow & P.MANAGE_ROLES
            for overwrite in channel.overwrites
        ):
            return ALL_PERMISSIONS
        if channel.parent_id is not None:
            parent = scope.snapshot.channels.get(channel.parent_id)
        bits |= scope.permissions_in(channel)
    if parent is not None:
        bits |= scope.permissions_in(parent)
    return bits & ~P.MANAGE_ROLES


def _validate_overwrites(
    scope: GuildScope, grantable: int, before: Sequence[Overwrite], after: Sequence[Overwrite]
) -> None:
    """Raise an error if a changed bit is not `grantable`, or if a role or member does not exist."""
    if len(after) > MAX_CHANNEL_OVERWRITES:
        raise ApiError(MAX_OVERWRITES)
    old = {overwrite.id: overwrite for overwrite in before}
    new = {overwrite.id: overwrite for overwrite in after}
    for key in old.keys() | new.keys():
        previous = old.get(key, Overwrite(key, 0))
        current = new.get(key, Overwrite(key, 0))
        if missing := (previous.allow ^ current.allow | previous.deny ^ current.deny) & ~grantable:
            raise missing_permissions(missing)
    for overwrite in after:
        previous = old.get(overwrite.id)
        known = (
            scope.snapshot.roles if overwrite.type == OverwriteType.ROLE else scope.snapshot.members
        )
        if overwrite.id not in known and (previous is None or previous.type != overwrite.type):
            raise ApiError(UNKNOWN_OVERWRITE)


def require_category(
    scope: GuildScope,
    parent_id: int | None,
    kind: int,
    path: tuple[str | int, ...] = ("parent_id",),
    leaving: Container[int] = (),
) -> Channel | None:
    """Return the parent category, or raise a form error at `path`.

    The channels in `leaving` don't count toward the category's limit.
    """
    if parent_id is None:
        return None
    parent = scope.snapshot.channels.get(parent_id)
    problem: tuple[str, str] | None = None
    if kind == ChannelType.GUILD_CATEGORY:
        problem = "CHANNEL_PARENT_INVALID_PARENT", "Categories cannot have subcategories"
    elif parent is None:
        problem = "CHANNEL_PARENT_INVALID", "Category does not exist"
    elif parent.type != ChannelType.GUILD_CATEGORY:
        problem = "CHANNEL_PARENT_INVALID_TYPE", "Not a category"
    elif (
        sum(
            child.parent_id == parent_id and child.id not in leaving
            for child in scope.snapshot.channels.values()
        )
        >= MAX_CHANNELS_PER_CATEGORY
    ):
        problem = (
            "CHANNEL_PARENT_MAX_CHANNELS",
            "Maximum number of channels in category reached (50)",
        )
    if problem is not None:
        raise invalid_form((path, problem[0], problem[1]))
    return parent


def _next_position(channels: Any, kind: int, parent_id: int | None) -> int:
    voice_types = (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE)
    return 1 + max(
        (
            channel.position
            for channel in channels
            if channel.parent_id == parent_id
            and (channel.type in voice_types) == (kind in voice_types)
        ),
        default=-1,
    )


def _render_channel(scope: GuildScope, channel: Channel) -> ChannelObject:
    """Serialize a guild channel."""
    aggregate = scope.aggregate
    return channel_object(channel, aggregate.last_id(channel.id), aggregate.last_pin_ms(channel.id))


def _audit_changes(before: Channel | None, after: Channel | None) -> list[FieldChange]:
    return [
        FieldChange(c.key, _audit_value(c.key, c.old), _audit_value(c.key, c.new))
        for c in diff_fields(before, after, AUDITED_FIELDS)
    ] + forum_changes(before, after)


def _audit_value(key: str, value: Any) -> Any:
    return str(value) if key == "parent_id" and value is not None else value


def channel_lifecycle_audit(before: Channel | None, after: Channel | None) -> AuditDraft:
    """Return the audit entry for a channel that is created or deleted."""
    channel = before or after
    assert channel is not None
    action = AuditAction.CHANNEL_DELETE if before else AuditAction.CHANNEL_CREATE
    return AuditDraft(action, channel.id, _audit_changes(before, after), channel=channel)


def update_audits(before: Channel, after: Channel) -> list[AuditDraft]:
    """Return the audit entry for changed fields of a channel, or nothing."""
    changed = [change for change in _audit_changes(before, after) if change.is_changed]
    changed += diff_fields(before, after, ARCHIVE_FIELDS)
    return [AuditDraft(AuditAction.CHANNEL_UPDATE, after.id, changed)] if changed else []


def overwrite_audits(scope: GuildScope, before: Channel, after: Channel) -> list[AuditDraft]:
    """Return an audit entry for each changed overwrite."""
    if before.overwrites == after.overwrites:
        return []
    old = {overwrite.id: overwrite for overwrite in before.overwrites}
    new = {overwrite.id: overwrite for overwrite in after.overwrites}
    audits: list[AuditDraft] = []
    for key in sorted(old.keys() | new.keys()):
        previous, current = old.get(key), new.get(key)
        if previous == current:
            continue
        action = AuditAction.CHANNEL_OVERWRITE_UPDATE
        if previous is None:
            action = AuditAction.CHANNEL_OVERWRITE_CREATE
        elif current is None:
            action = AuditAction.CHANNEL_OVERWRITE_DELETE
        overwrite = current or previous
        assert overwrite is not None
        options = {"id": str(key), "type": str(int(overwrite.type))}
        role = scope.snapshot.roles.get(key) if overwrite.type == OverwriteType.ROLE else None
        if role is not None:
            options["role_name"] = role.name
        audits.append(
            AuditDraft(
                action,
                after.id,
                [
                    FieldChange(name, _format_bits(previous, name), _format_bits(current, name))
                    for name in ("allow", "deny")
                ],
                options,
            )
        )
    return audits


def _format_bits(overwrite: Overwrite | None, name: str) -> str | None:
    return None if overwrite is None else str(getattr(overwrite, name))
