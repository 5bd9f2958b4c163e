"""The operator's operations on imported authors: those of administrators, and objections."""

import re
from typing import Annotated, Literal

from msgspec import Meta, Struct, convert

from hearth.actions.imports.erasure import lift_everywhere, object_everywhere
from hearth.actions.imports.proofs import author_named
from hearth.actions.operator.admin import find_guild_id, find_user
from hearth.actions.operator.operator_log import write_down
from hearth.core.errors import Refused, invalid_form
from hearth.core.ids import MAX_ID
from hearth.core.import_errors import UNKNOWN_AUTHOR
from hearth.core.imports.slack_ids import timeless_id
from hearth.core.models.claims import AuthorsObject, AuthorsQuery, AuthorStep, AuthorStepped, Name
from hearth.core.operations import OPERATIONS, OPERATOR, operation
from hearth.core.wire import Snowflake
from hearth.world.gate import call
from hearth.world.scopes import AsOperator
from hearth.world.world import World

_SLACK_ID = re.compile(r"[UWB][A-Z0-9]{8,20}")
"""The ID of a person or app in Slack. Upper case only, so that a username is not taken for one."""


class AuthorsAsked(Struct, kw_only=True):
    """A guild by name or ID, and the page of its authors."""

    guild: str
    query: Name = ""
    claimed: bool | None = None
    after: Snowflake = 0
    limit: Annotated[int, Meta(ge=1, le=200)] = 50
    with_counts: bool = False


class AuthorNamed(Struct, kw_only=True):
    """A step for an author, who is named by ID or old username. `user` is a person here."""

    guild: str
    author: Name
    step: Literal["assign", "decline", "release", "restore", "link", "erase"]
    user: str | None = None


class ObjectionAsked(Struct, kw_only=True):
    """The ID of a person at the old service. `lift` takes the objection back.

    `slack_id`, such as "U012AB3CD", stands in place of `id`.
    """

    id: Snowflake | None = None
    slack_id: str | None = None
    lift: bool = False


class Objected(Struct):
    """The number of guilds from which the person's messages are being deleted."""

    guilds: int


@operation(name="list_authors_as_operator")
async def list_authors_as_operator(here: AsOperator, body: AuthorsAsked) -> AuthorsObject:
    """List the imported authors of a guild, and the open requests."""
    at = {"guild_id": await find_guild_id(here.world, body.guild)}
    query = convert(body, AuthorsQuery, from_attributes=True)
    listing = OPERATIONS["list_imported_authors"]
    return (await call(here.world, listing, OPERATOR, at, None, query)).value


@operation(name="steer_author_as_operator")
async def steer_author_as_operator(here: AsOperator, body: AuthorNamed) -> AuthorStepped:
    """Do for an imported author what an administrator can do."""
    world = here.world
    guild_id = await find_guild_id(world, body.guild)
    at = {"guild_id": guild_id, "author_id": await find_author_id(world, guild_id, body.author)}
    user_id = None if body.user is None else (await find_user(world, body.user)).id
    await write_down(here, f"{body.step}_author", at["author_id"])
    step = AuthorStep(step=body.step, user_id=user_id)
    return (await call(world, OPERATIONS["steer_imported_author"], OPERATOR, at, step)).value


async def find_author_id(world: World, guild_id: int, text: str) -> int:
    """Return the ID of the author with this ID or old username, or refuse."""
    is_id = text.isascii() and text.isdecimal() and int(text) <= MAX_ID
    if is_id and await world.directory.authors(guild_id, [int(text)]):
        return int(text)
    author = await author_named(world, guild_id, text)
    if author is None:
        raise Refused(UNKNOWN_AUTHOR)
    return author.id


@operation(name="record_objection")
async def record_objection(here: AsOperator, body: ObjectionAsked) -> Objected:
    """Keep a person out of every import, and delete what earlier imports have brought of them."""
    world, foreign_id = here.world, _foreign_id(body)
    # The log gets no target: the objection exists so that the ID need not be kept.
    await write_down(here, "lift_objection" if body.lift else "record_objection")
    if not body.lift:
        return Objected(await object_everywhere(world, foreign_id))
    await lift_everywhere(world, foreign_id)
    return Objected(0)


def _foreign_id(body: ObjectionAsked) -> int:
    """Return the number under which imports know the person."""
    if body.id is not None:
        return body.id
    if body.slack_id is None:
        raise invalid_form((("id",), "BASE_TYPE_REQUIRED", "This field is required"))
    if not _SLACK_ID.fullmatch(body.slack_id):
        text = "This is no user ID. Enter a number, or a member ID of Slack such as U012AB3CD."
        raise invalid_form((("slack_id",), "SLACK_ID_INVALID", text))
    return timeless_id(body.slack_id)
