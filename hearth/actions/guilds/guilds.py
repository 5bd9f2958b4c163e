"""Guilds: read, create, change and leave (Discord reference, "Guild resource")."""

from collections.abc import Mapping, Sequence
from typing import Any

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.guilds.bot_removal import plan_bot_cleanup
from hearth.actions.guilds.forums import forum_values
from hearth.actions.guilds.memberships import begin_memberships
from hearth.actions.messages.files.assets import IMAGE_BODY_BYTES, prepare_image_change
from hearth.core.commits import Entity
from hearth.core.community.discovery import DISCOVERABLE_FEATURE
from hearth.core.errors import (
    GUILD_CREATION_RESTRICTED,
    INVALID_GUILD,
    MAX_GUILDS,
    MISSING_PERMISSIONS,
    ApiError,
    invalid_form,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel, ChannelType, OverwriteType
from hearth.core.guilds.events import GuildMemberRemove, GuildUpdate
from hearth.core.guilds.forms import MUTABLE_FEATURES, GuildCreate, GuildPatch
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import (
    GUILD_SETTINGS,
    PRUNE_REQUIRES_ADMIN,
    Guild,
    GuildObject,
    Snapshot,
    guild_object,
)
from hearth.core.guilds.roles import Role
from hearth.core.moderation.undo.models import RetainedMember
from hearth.core.operations import operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import ALL_PERMISSIONS, DEFAULT_PERMISSIONS, P, requested_permissions
from hearth.core.rate_limits import Rate
from hearth.core.validation import FormProblem
from hearth.core.voice.voice_rooms import is_lobby
from hearth.runtime.overwrite_limit import require_room_for_overwrites
from hearth.runtime.refetch import refetch
from hearth.runtime.scopes import AuditDraft, GuildScope, UserScope

MAX_GUILDS_PER_USER, MAX_GUILDS_PER_BOT = 100, 10
"""Accounts that are in this many guilds cannot create another."""

VOICE_CHANNEL_TYPES = frozenset({ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE})
TEXT_CHANNEL_TYPES = frozenset({ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT})
CHANNEL_FIELD_TYPES: Mapping[str, frozenset[ChannelType]] = {
    "afk_channel_id": frozenset({ChannelType.GUILD_VOICE}),
    "system_channel_id": TEXT_CHANNEL_TYPES,
    "rules_channel_id": TEXT_CHANNEL_TYPES,
    "public_updates_channel_id": TEXT_CHANNEL_TYPES,
    "safety_alerts_channel_id": TEXT_CHANNEL_TYPES,
}
"""The allowed channel types for each guild field that refers to a channel."""

COMMUNITY_REQUIRED_FIELDS = ("rules_channel_id", "public_updates_channel_id")
"""Fields that a guild with the COMMUNITY feature needs."""

AUDITED_FIELDS = (
    "name",
    "description",
    "owner_id",
    *(setting.name for setting in GUILD_SETTINGS),
    "features",
    *CHANNEL_FIELD_TYPES,
)


GUILD_IMAGE_PATHS = {
    "icon": "icons",
    "splash": "splashes",
    "banner": "banners",
    "discovery_splash": "discovery-splashes",
    "home_header": "home-headers",
}
"""The CDN path prefix of each image field."""


class GuildQuery(Struct, kw_only=True):
    """Query parameters for get_guild."""

    with_counts: bool = False


@operation("GET", "/guilds/{guild_id}", runs_on="any_worker")
async def get_guild(scope: GuildScope, query: GuildQuery) -> GuildObject:
    """Return a guild, with member counts if requested."""
    return guild_object(scope.snapshot, with_counts=query.with_counts)


async def patch_guild(
    scope: GuildScope,
    body: GuildPatch,
    *,
    rows: Sequence[Entity] = (),
    obsolete_rows: Sequence[Entity] = (),
    events: Sequence[Event] = (),
) -> GuildObject:
    """Update a guild, in one transaction with some rows. The caller checks a new `owner_id`."""
    before = scope.guild
    values = body.values()
    owner_id = before.owner_id if body.owner_id is UNSET else body.owner_id
    image_fields = [name for name in GUILD_IMAGE_PATHS if getattr(body, name) is not UNSET]
    if owner_id == before.owner_id or values or image_fields or body.features is not UNSET:
        scope.require(P.MANAGE_GUILD)
    if owner_id != before.owner_id:
        values["owner_id"] = owner_id
    if body.features is not UNSET:
        values["features"] = _apply_features(scope, body.features or ())
    after = replace(before, **values)
    if "COMMUNITY" in before.features and "COMMUNITY" not in after.features:
        after = replace(after, rules_channel_id=None, public_updates_channel_id=None)
    problems = [*_channel_problems(scope.snapshot.channels, values), *_community_problems(after)]
    if problems:
        raise invalid_form(*problems)
    store_only = [*rows]
    delete = [*obsolete_rows]
    for name in image_fields:
        path = f"{GUILD_IMAGE_PATHS[name]}/{before.id}"
        change = await prepare_image_change(
            scope, name, getattr(body, name), path, guild_id=before.id
        )
        after = replace(after, **{name: change.hash})
        store_only += change.save
        delete += change.delete
    if after != before:
        await scope.commit(
            save=[after],
            delete=delete,
            audit=[AuditDraft(AuditAction.GUILD_UPDATE, before.id, _audit_changes(before, after))],
            events=[GuildUpdate(), *events],
            store_only=store_only,
        )
    return guild_object(scope.aggregate.snapshot or scope.snapshot)


@operation(
    "POST",
    "/guilds",
    lock="call",
    status=201,
    rate=Rate(10, per=3600),
    body_bytes=IMAGE_BODY_BYTES,
    extension=True,
    retry=refetch(Guild, get_guild),
)
async def create_my_guild(scope: UserScope, body: GuildCreate) -> GuildObject:
    """Create a guild with the given roles and channels. The caller owns it."""
    return await save_new_guild(scope, body)


async def save_new_guild(
    scope: UserScope, body: GuildCreate, extra_rows: Sequence[Entity] = ()
) -> GuildObject:
    """Store the caller's new guild, in one transaction with `extra_rows`."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if runtime.settings.guild_creators != "everyone":
        account = await runtime.metadata.account(caller_id)
        if account is None or not account.operator:
            raise ApiError(GUILD_CREATION_RESTRICTED)
    await require_room_for_guild(scope)
    guild_id = runtime.make_id()
    roles, role_ids = _new_roles(scope, guild_id, body)
    channels, channel_ids = _new_channels(scope, guild_id, body, role_ids)
    require_room_for_overwrites(before=(), after=channels)
    channel_refs = {name: getattr(body, name) for name in ("afk_channel_id", "system_channel_id")}
    values: dict[str, Any] = {
        name: channel_ids.get(id, id) for name, id in channel_refs.items() if id is not None
    }
    channels_by_id = {channel.id: channel for channel in channels}
    problems = _channel_problems(channels_by_id, values)
    if problems:
        raise invalid_form(*problems)
    if not body.channels:
        values["system_channel_id"] = channels[2].id
    store_only: list[Entity] = []
    if body.icon:
        path = f"{GUILD_IMAGE_PATHS['icon']}/{guild_id}"
        change = await prepare_image_change(scope, "icon", body.icon, path, guild_id=guild_id)
        values["icon"] = change.hash
        store_only = change.save
    guild = Guild(id=guild_id, owner_id=caller_id, **body.values(), **values)
    member = Member(guild_id=guild_id, user_id=caller_id, joined_at_ms=runtime.wall_ms())
    await runtime.load_users([caller_id])
    async with begin_memberships(scope, [member]) as (members, entries):
        entities: list[Entity] = [guild, *roles, *channels, *members, *store_only]
        await runtime.save(entities, aggregate_id=guild_id, store_only=[*extra_rows, *entries])
    return guild_object(
        Snapshot(
            guild=guild,
            channels=channels_by_id,
            roles={role.id: role for role in roles},
            members={caller_id: member},
            users={},
            presences={},
        )
    )


async def require_room_for_guild(scope: UserScope) -> None:
    """Raise 30001 if the caller is in too many guilds to get another of their own."""
    limit = MAX_GUILDS_PER_BOT if scope.caller.kind == "bot" else MAX_GUILDS_PER_USER
    if len(await scope.runtime.metadata.user_guild_ids(scope.caller.user_id)) >= limit:
        raise ApiError(MAX_GUILDS)


class LeaveGuildScope(GuildScope):
    """Admits all members, including a capped bot that has lost access."""

    allows_stranded_bots = True


@operation("DELETE", "/users/@me/guilds/{guild_id}", lock="call")
async def leave_guild(scope: LeaveGuildScope) -> None:
    """Leave a guild. Its owner cannot."""
    member = scope.member
    if member is None or member.user_id == scope.guild.owner_id:
        raise ApiError(INVALID_GUILD)
    cleanup = await plan_bot_cleanup(scope, [member.user_id])
    events = [GuildMemberRemove(member), *cleanup.events]
    # Prevent the undo of an earlier kick from bringing the member back.
    retained = RetainedMember(action_id=0, guild_id=member.guild_id, user_id=member.user_id)
    delete = [member, retained, *cleanup.delete]
    await scope.commit(save=cleanup.save, delete=delete, audit=cleanup.audit, events=events)


def require_owner(scope: GuildScope) -> None:
    """Raise 50013 unless the caller is the owner, the operator or the server."""
    if scope.member is not None and scope.member.user_id != scope.guild.owner_id:
        raise ApiError(MISSING_PERMISSIONS)
    scope.require_mfa(P.ADMINISTRATOR)


def _apply_features(scope: GuildScope, requested: Any) -> tuple[str, ...]:
    """Return the new features. Members can switch only some of them."""
    before = scope.guild.features
    enabled = {feature for feature in requested if feature}
    unknown = sorted(enabled - MUTABLE_FEATURES - {*before})
    if unknown:
        names = ", ".join(sorted(MUTABLE_FEATURES))
        text = f"{unknown[0][:100]} cannot be turned on; these can: {names}."
        raise invalid_form((("features",), "BASE_TYPE_CHOICES", text))
    if (enabled ^ {*before}) & {"COMMUNITY", DISCOVERABLE_FEATURE}:
        scope.require(P.ADMINISTRATOR)
    if PRUNE_REQUIRES_ADMIN in enabled ^ {*before}:
        require_owner(scope)
    if DISCOVERABLE_FEATURE in enabled - {*before} and not scope.runtime.settings.discovery:
        text = "The operator of this server has turned discovery off."
        raise invalid_form((("features",), "DISCOVERY_DISABLED", text))
    return tuple(sorted(enabled | ({*before} - MUTABLE_FEATURES)))


def _channel_problems(
    channels: Mapping[int, Channel], values: Mapping[str, Any]
) -> list[FormProblem]:
    """Return an error for each field with an unknown channel or one of the wrong type."""
    problems: list[FormProblem] = []
    for name, types in CHANNEL_FIELD_TYPES.items():
        channel_id = values.get(name)
        if channel_id is None:
            continue
        channel = channels.get(channel_id)
        if channel is None:
            problems.append(((name,), "CHANNEL_INVALID", "Channel does not exist."))
        elif channel.type not in types:
            problems.append(((name,), "CHANNEL_INVALID_TYPE", "The channel has the wrong type."))
        elif channel.temporary or is_lobby(channel):
            text = "Choose a channel that isn't a voice room and doesn't create rooms."
            problems.append(((name,), "CHANNEL_INVALID_TYPE", text))
    return problems


def _community_problems(guild: Guild) -> list[FormProblem]:
    if "COMMUNITY" not in guild.features:
        return []
    text = "A community needs a channel for rules and one for updates."
    return [
        ((name,), "BASE_TYPE_REQUIRED", text)
        for name in COMMUNITY_REQUIRED_FIELDS
        if getattr(guild, name) is None
    ]


def _grant(scope: UserScope, bits: int) -> int:
    return requested_permissions(bits, before=0, by_bot=scope.caller.kind == "bot")


def _new_roles(
    scope: UserScope, guild_id: int, body: GuildCreate
) -> tuple[list[Role], dict[int, int]]:
    """Return the roles of a new guild, and their IDs by placeholder."""
    requested = body.roles or []
    ids = {0: guild_id}
    roles: list[Role] = []
    for position, form in enumerate(requested):
        role_id = scope.runtime.make_id() if position else guild_id
        ids[form.id or 0] = role_id
        values: dict[str, Any] = form.values()
        values["permissions"] = _grant(scope, values.get("permissions", DEFAULT_PERMISSIONS))
        if position == 0:
            everyone_values: dict[str, Any] = {
                "name": "@everyone",
                "permissions": values["permissions"],
            }
            values = everyone_values
        values.setdefault("name", "new role")
        roles.append(Role(id=role_id, guild_id=guild_id, position=position, **values))
    if not roles:
        everyone = Role(
            id=guild_id, guild_id=guild_id, name="@everyone", permissions=DEFAULT_PERMISSIONS
        )
        roles.append(everyone)
    return roles, ids


def _new_channels(
    scope: UserScope, guild_id: int, body: GuildCreate, role_ids: Mapping[int, int]
) -> tuple[list[Channel], dict[int, int]]:
    """Return the channels of a new guild, and their IDs by placeholder."""
    if not body.channels:
        return default_channels(scope.runtime.make_id, guild_id), {}
    ids: dict[int, int] = {}
    channels: list[Channel] = []
    problems: list[FormProblem] = []
    categories: set[int] = set()
    for index, form in enumerate(body.channels):
        values = form.values()
        kind = values.setdefault("type", ChannelType.GUILD_TEXT)
        channel_id = scope.runtime.make_id()
        parent_id = values.get("parent_id")
        if parent_id is not None:
            # A category must come before its channels.
            if parent_id not in categories or kind == ChannelType.GUILD_CATEGORY:
                path = ("channels", index, "parent_id")
                problems.append((path, "CHANNEL_PARENT_INVALID", "Category does not exist"))
                continue
            values["parent_id"] = ids[parent_id]
        if form.id is not None:
            ids[form.id] = channel_id
            if kind == ChannelType.GUILD_CATEGORY:
                categories.add(form.id)
        overwrites = values.pop("overwrites", ())
        resolved = [
            replace(
                overwrite,
                id=role_ids.get(overwrite.id, overwrite.id),
                allow=_grant(scope, overwrite.allow),
                deny=overwrite.deny & ALL_PERMISSIONS,
            )
            for overwrite in overwrites
        ]
        allowed = {*role_ids.values(), scope.caller.user_id}
        if any(overwrite.id not in allowed for overwrite in resolved) or any(
            overwrite.type == OverwriteType.MEMBER and overwrite.id != scope.caller.user_id
            for overwrite in resolved
        ):
            path = ("channels", index, "permission_overwrites")
            problems.append((path, "OVERWRITE_INVALID", "Role does not exist."))
            continue
        values.setdefault("position", index)
        values |= forum_values(scope, kind, form)
        if kind in VOICE_CHANNEL_TYPES:
            values.setdefault("bitrate", 64000)
            values.setdefault("user_limit", 0)
        channels.append(
            Channel(id=channel_id, guild_id=guild_id, overwrites=tuple(resolved), **values)
        )
    if problems:
        raise invalid_form(*problems)
    return channels, ids


def default_channels(make_id: Any, guild_id: int) -> list[Channel]:
    """Return the channels of a new guild: text and voice, each in a category."""
    texts = Channel(
        id=make_id(), guild_id=guild_id, type=ChannelType.GUILD_CATEGORY, name="Text Channels"
    )
    voices = Channel(
        id=make_id(),
        guild_id=guild_id,
        type=ChannelType.GUILD_CATEGORY,
        name="Voice Channels",
        position=1,
    )
    general = Channel(
        id=make_id(),
        guild_id=guild_id,
        type=ChannelType.GUILD_TEXT,
        name="general",
        parent_id=texts.id,
    )
    lounge = Channel(
        id=make_id(),
        guild_id=guild_id,
        type=ChannelType.GUILD_VOICE,
        name="General",
        parent_id=voices.id,
        bitrate=64000,
        user_limit=0,
    )
    return [texts, voices, general, lounge]


def _audit_changes(before: Guild, after: Guild) -> list[FieldChange]:
    images = [
        FieldChange(f"{c.key}_hash", c.old, c.new)
        for c in diff_fields(before, after, [*GUILD_IMAGE_PATHS])
    ]
    return [
        *(
            FieldChange(c.key, _audit_value(c.key, c.old), _audit_value(c.key, c.new))
            for c in diff_fields(before, after, AUDITED_FIELDS)
        ),
        *images,
    ]


def _audit_value(key: str, value: Any) -> Any:
    if key.endswith("_id") and value is not None:
        return str(value)
    return value
