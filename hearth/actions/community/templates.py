"""Saves guilds as templates, and creates guilds from them (Discord reference, "Guild template")."""

import secrets
import string

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.guilds import create_my_guild, get_guild, save_new_guild
from hearth.actions.messages.files.assets import IMAGE_BODY_BYTES
from hearth.core.community.template_conversion import (
    guild_form_from_template,
    serialize_guild,
    without_private_channels,
)
from hearth.core.community.templates import (
    Template,
    TemplateCreate,
    TemplateGuild,
    TemplateObject,
    TemplatePatch,
    TemplateUse,
)
from hearth.core.errors import HAS_TEMPLATE, UNKNOWN_GUILD_TEMPLATE, ApiError
from hearth.core.guilds.models import Guild, GuildObject, Snapshot
from hearth.core.idempotency import Action
from hearth.core.ids import created_ms
from hearth.core.operations import Principal, operation, operation_of
from hearth.core.permissions import P, resolve_permissions
from hearth.core.serialization import timestamp
from hearth.core.users.models import user_json
from hearth.runtime.follow_ups import follow_up, unfinished_entries
from hearth.runtime.moderation.paused import is_paused
from hearth.runtime.outbox import Step
from hearth.runtime.refetch import refetch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, PublicScope, UserScope

CODE_LENGTH = 12
"""Gives 71 random bits, so codes cannot be guessed."""

_TEMPLATES_PATH = "/guilds/{guild_id}/templates"


@operation("GET", "/guilds/templates/{code}", runs_on="any_leader")
async def get_guild_template(scope: PublicScope, code: str) -> TemplateObject:
    """Return a template. No authentication is required.

    Only administrators of its guild get the private channels.
    """
    template = await _require_usable_template(scope.runtime, code, scope.caller)
    return await _render_template(scope.runtime, template)


@operation(
    "POST",
    "/guilds/templates/{code}",
    lock="call",
    status=201,
    body_bytes=IMAGE_BODY_BYTES,
    extension=True,
    retry=refetch(Guild, get_guild),
)
async def create_guild_from_template(scope: UserScope, code: str, body: TemplateUse) -> GuildObject:
    """Create a guild with the roles, channels and settings of a template. The caller owns it."""
    template = await _require_usable_template(scope.runtime, code, scope.caller)
    create_guild = operation_of(create_my_guild)
    scope.rate_limit(create_guild.bucket, create_guild.rate)
    form = guild_form_from_template(template.content, body)
    step = Step("count_template_use", {"guild_id": template.guild_id, "code": code})
    async with follow_up(scope, step) as entries:
        return await save_new_guild(scope, form, entries)


@operation(lock="call")
async def count_template_use(scope: GuildScope, code: str) -> None:
    """Increment a template's usage count."""
    template = await _require_guild_template(scope, code)
    if (entries := await unfinished_entries(scope)) is not None:
        await scope.runtime.write(
            [replace(template, usage_count=template.usage_count + 1)], entries
        )


@operation("GET", _TEMPLATES_PATH, needs=P.MANAGE_GUILD)
async def list_guild_templates(scope: GuildScope) -> list[TemplateObject]:
    """Return a guild's template, if it has one."""
    template = await scope.runtime.metadata.guild_template(scope.guild.id)
    # The code opens a channel that is denied only to the caller's roles, so it must stay hidden.
    if template is None or not all(map(scope.can_view, _described_channels(scope, template))):
        return []
    return [await _render_for_manager(scope, template)]


@operation("POST", _TEMPLATES_PATH, needs=P.MANAGE_GUILD, lock="call", retry=Action())
async def create_guild_template(scope: GuildScope, body: TemplateCreate) -> TemplateObject:
    """Save a guild as a template, with the channels that the caller can see."""
    runtime = scope.runtime
    if await runtime.metadata.guild_template(scope.guild.id) is not None:
        raise ApiError(HAS_TEMPLATE)
    alphabet = string.ascii_letters + string.digits
    template = Template(
        code="".join(secrets.choice(alphabet) for _ in range(CODE_LENGTH)),
        guild_id=scope.guild.id,
        creator_id=scope.caller.user_id,
        name=body.name,
        description=body.description or None,
        created_at_ms=runtime.wall_ms(),
        updated_at_ms=runtime.wall_ms(),
        content=_serialize_visible(scope),
        channel_ids=_visible_channel_ids(scope),
    )
    await runtime.write([template])
    return await _render_for_manager(scope, template)


@operation("PUT", _TEMPLATES_PATH + "/{code}", needs=P.MANAGE_GUILD, lock="call")
async def sync_guild_template(scope: GuildScope, code: str) -> TemplateObject:
    """Sync a template with its guild's current roles, channels and settings."""
    template = await _require_guild_template(scope, code)
    if await is_paused(scope.runtime, scope.snapshot, template.creator_id, P.MANAGE_GUILD):
        template = replace(template, creator_id=scope.caller.user_id)
    template = replace(
        template,
        content=_serialize_visible(scope),
        channel_ids=_visible_channel_ids(scope),
        updated_at_ms=scope.runtime.wall_ms(),
    )
    await scope.runtime.write([template])
    return await _render_for_manager(scope, template)


@operation("PATCH", _TEMPLATES_PATH + "/{code}", needs=P.MANAGE_GUILD, lock="call")
async def update_guild_template(
    scope: GuildScope, code: str, body: TemplatePatch
) -> TemplateObject:
    """Update the name or the description of a template."""
    template = await _require_guild_template(scope, code)
    if body.description is not UNSET:
        template = replace(template, description=body.description or None)
    template = replace(template, name=body.name or template.name)
    await scope.runtime.write([template])
    return await _render_for_manager(scope, template)


@operation("DELETE", _TEMPLATES_PATH + "/{code}", needs=P.MANAGE_GUILD, lock="call")
async def delete_guild_template(scope: GuildScope, code: str) -> TemplateObject:
    """Delete a template. Guilds that were created from it stay."""
    template = await _require_guild_template(scope, code)
    await scope.runtime.write([], [template])
    return await _render_for_manager(scope, template)


async def _require_template(runtime: Runtime, code: str) -> Template:
    template = await runtime.metadata.template(code) if code.isalnum() else None
    if template is None:
        raise ApiError(UNKNOWN_GUILD_TEMPLATE)
    return template


async def _require_usable_template(runtime: Runtime, code: str, caller: Principal) -> Template:
    """Return what the caller may see of a template, unless its creator's sanction pauses it."""
    template = await _require_template(runtime, code)
    user_ids = [template.creator_id, caller.user_id]
    snapshot = (await runtime.load_aggregate(template.guild_id, members=user_ids)).snapshot
    if snapshot is None or await is_paused(runtime, snapshot, template.creator_id, P.MANAGE_GUILD):
        raise ApiError(UNKNOWN_GUILD_TEMPLATE)
    return replace(template, content=_filter_content(runtime, snapshot, caller, template.content))


def _filter_content(
    runtime: Runtime, snapshot: Snapshot, caller: Principal, content: TemplateGuild
) -> TemplateGuild:
    """Return a template's content. Only administrators can see each channel that it ever had."""
    member = snapshot.members.get(caller.user_id)
    if member and resolve_permissions(snapshot, member, None, runtime.wall_ms()) & P.ADMINISTRATOR:
        return content
    return without_private_channels(content, snapshot)


async def _require_guild_template(scope: GuildScope, code: str) -> Template:
    template = await _require_template(scope.runtime, code)
    if template.guild_id != scope.guild.id:
        raise ApiError(UNKNOWN_GUILD_TEMPLATE)
    return template


def _visible_channel_ids(scope: GuildScope) -> tuple[int, ...]:
    return tuple(filter(scope.can_view, scope.snapshot.channels))


def _described_channels(scope: GuildScope, template: Template) -> list[int]:
    """Return the existing channels that a template describes, or may describe if it is old."""
    channels = scope.snapshot.channels
    if template.channel_ids is None:
        return [id for id in channels if created_ms(id) <= template.updated_at_ms]
    return [id for id in template.channel_ids if id in channels]


def _serialize_visible(scope: GuildScope) -> TemplateGuild:
    return serialize_guild(
        scope.snapshot, lambda channel: bool(scope.permissions_in(channel) & P.VIEW_CHANNEL)
    )


async def _render_for_manager(scope: GuildScope, template: Template) -> TemplateObject:
    content = _filter_content(scope.runtime, scope.snapshot, scope.caller, template.content)
    is_dirty = template.content != _serialize_visible(scope)
    return await _render_template(scope.runtime, replace(template, content=content), is_dirty)


async def _render_template(
    runtime: Runtime, template: Template, is_dirty: bool | None = None
) -> TemplateObject:
    await runtime.load_users([template.creator_id])
    return TemplateObject(
        code=template.code,
        name=template.name,
        description=template.description,
        usage_count=template.usage_count,
        creator_id=str(template.creator_id),
        creator=user_json(runtime.user(template.creator_id)),
        created_at=timestamp(template.created_at_ms),
        updated_at=timestamp(template.updated_at_ms),
        source_guild_id=str(template.guild_id),
        serialized_source_guild=template.content,
        is_dirty=is_dirty,
    )
