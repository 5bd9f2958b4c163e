"""Saves guilds as templates, and creates guilds from them (Discord reference, "Guild template")."""

import secrets
import string
from contextlib import suppress

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.guilds import create_my_guild
from hearth.actions.messages.assets import PICTURE_BODY_BYTES
from hearth.core.errors import HAS_TEMPLATE, UNKNOWN_GUILD_TEMPLATE, Refused
from hearth.core.ids import created_ms
from hearth.core.models.guilds import GuildObject
from hearth.core.models.templates import (
    Template,
    TemplateCreate,
    TemplateGuild,
    TemplateObject,
    TemplatePatch,
    TemplateUse,
)
from hearth.core.models.users import user_json
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.templates import content_of, guild_form
from hearth.core.wire import timestamp
from hearth.world.gate import call
from hearth.world.paused import is_paused
from hearth.world.scopes import InGuild, Open, SignedIn
from hearth.world.world import World

CODE_LENGTH = 12
"""Characters of a code. They hold 71 random bits, so nobody can guess a code."""

_OF_GUILD = "/guilds/{guild_id}/templates"


@operation("GET", "/guilds/templates/{code}")
async def get_guild_template(here: Open, code: str) -> TemplateObject:
    """Return a template. Anybody with its code can ask."""
    return await _shown(here.world, await _usable(here.world, code))


@operation(
    "POST",
    "/guilds/templates/{code}",
    commits=True,
    status=201,
    body_bytes=PICTURE_BODY_BYTES,
)
async def create_guild_from_template(here: SignedIn, code: str, body: TemplateUse) -> GuildObject:
    """Create a guild with the roles, channels and settings of a template. The caller owns it."""
    template = await _usable(here.world, code)
    plain = OPERATIONS["create_my_guild"]
    here.limit(plain.bucket, plain.rate)
    guild = await create_my_guild(here, guild_form(template.content, body))
    params = {"guild_id": template.guild_id, "code": code}
    with suppress(Refused):  # The template may have been deleted meanwhile.
        await call(here.world, OPERATIONS["count_template_use"], SYSTEM, params)
    return guild


@operation(name="count_template_use", commits=True)
async def count_template_use(here: InGuild, code: str) -> None:
    """Note that a guild was created from a template."""
    template = await _own(here, code)
    await here.world.write([replace(template, usage_count=template.usage_count + 1)])


@operation("GET", _OF_GUILD, needs=P.MANAGE_GUILD)
async def list_guild_templates(here: InGuild) -> list[TemplateObject]:
    """Return the template of a guild, if it has one."""
    template = await here.world.directory.template_of(here.guild.id)
    # The code opens the whole template to anybody, so leaving out channels would hide nothing.
    if template is None or not all(map(here.sees_place, _described_channels(here, template))):
        return []
    return [await _managed(here, template)]


@operation("POST", _OF_GUILD, needs=P.MANAGE_GUILD, commits=True)
async def create_guild_template(here: InGuild, body: TemplateCreate) -> TemplateObject:
    """Save a guild as a template, with the channels that the caller sees."""
    world = here.world
    if await world.directory.template_of(here.guild.id) is not None:
        raise Refused(HAS_TEMPLATE)
    letters = string.ascii_letters + string.digits
    template = Template(
        code="".join(secrets.choice(letters) for _ in range(CODE_LENGTH)),
        guild_id=here.guild.id,
        creator_id=here.who.user_id,
        name=body.name,
        description=body.description or None,
        created_at_ms=world.wall_ms(),
        updated_at_ms=world.wall_ms(),
        content=_content(here),
        channel_ids=_visible_ids(here),
    )
    await world.write([template])
    return await _managed(here, template)


@operation("PUT", _OF_GUILD + "/{code}", needs=P.MANAGE_GUILD, commits=True)
async def sync_guild_template(here: InGuild, code: str) -> TemplateObject:
    """Give a template the present roles, channels and settings of its guild."""
    template = await _own(here, code)
    if await is_paused(here.world, here.snapshot, template.creator_id, P.MANAGE_GUILD):
        template = replace(template, creator_id=here.who.user_id)
    template = replace(
        template,
        content=_content(here),
        channel_ids=_visible_ids(here),
        updated_at_ms=here.world.wall_ms(),
    )
    await here.world.write([template])
    return await _managed(here, template)


@operation("PATCH", _OF_GUILD + "/{code}", needs=P.MANAGE_GUILD, commits=True)
async def update_guild_template(here: InGuild, code: str, body: TemplatePatch) -> TemplateObject:
    """Change the name or the description of a template."""
    template = await _own(here, code)
    if body.description is not UNSET:
        template = replace(template, description=body.description or None)
    template = replace(template, name=body.name or template.name)
    await here.world.write([template])
    return await _managed(here, template)


@operation("DELETE", _OF_GUILD + "/{code}", needs=P.MANAGE_GUILD, commits=True)
async def delete_guild_template(here: InGuild, code: str) -> TemplateObject:
    """Delete a template. Guilds that were created from it stay."""
    template = await _own(here, code)
    await here.world.write([], [template])
    return await _managed(here, template)


async def _template(world: World, code: str) -> Template:
    template = await world.directory.template(code) if code.isalnum() else None
    if template is None:
        raise Refused(UNKNOWN_GUILD_TEMPLATE)
    return template


async def _usable(world: World, code: str) -> Template:
    """Return a template, unless a sanction of its creator pauses it."""
    template = await _template(world, code)
    snapshot = (await world.home(template.guild_id)).snapshot
    if snapshot is None or await is_paused(world, snapshot, template.creator_id, P.MANAGE_GUILD):
        raise Refused(UNKNOWN_GUILD_TEMPLATE)
    return template


async def _own(here: InGuild, code: str) -> Template:
    template = await _template(here.world, code)
    if template.guild_id != here.guild.id:
        raise Refused(UNKNOWN_GUILD_TEMPLATE)
    return template


def _visible_ids(here: InGuild) -> tuple[int, ...]:
    return tuple(filter(here.sees_place, here.snapshot.channels))


def _described_channels(here: InGuild, template: Template) -> list[int]:
    """Return the existing channels that a template describes, or may describe if it is old."""
    channels = here.snapshot.channels
    if template.channel_ids is None:
        return [id for id in channels if created_ms(id) <= template.updated_at_ms]
    return [id for id in template.channel_ids if id in channels]


def _content(here: InGuild) -> TemplateGuild:
    return content_of(here.snapshot, lambda each: bool(here.permissions_in(each) & P.VIEW_CHANNEL))


async def _managed(here: InGuild, template: Template) -> TemplateObject:
    return await _shown(here.world, template, is_dirty=template.content != _content(here))


async def _shown(world: World, template: Template, is_dirty: bool | None = None) -> TemplateObject:
    await world.load_users([template.creator_id])
    return TemplateObject(
        code=template.code,
        name=template.name,
        description=template.description,
        usage_count=template.usage_count,
        creator_id=str(template.creator_id),
        creator=user_json(world.user(template.creator_id)),
        created_at=timestamp(template.created_at_ms),
        updated_at=timestamp(template.updated_at_ms),
        source_guild_id=str(template.guild_id),
        serialized_source_guild=template.content,
        is_dirty=is_dirty,
    )
