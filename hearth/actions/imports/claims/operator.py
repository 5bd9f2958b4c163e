"""Operator operations for imported authors: claim management and objections."""

import re
from typing import Annotated, Literal

from msgspec import Meta, Struct, convert

from hearth.actions.imports.claims.admin import list_imported_authors, steer_imported_author
from hearth.actions.imports.claims.erasure import add_global_objection, remove_objections
from hearth.actions.imports.claims.verification import find_author_by_username
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.provisioning import find_guild_id, find_user
from hearth.core.errors import UNKNOWN_AUTHOR, ApiError, invalid_form
from hearth.core.ids import MAX_ID
from hearth.core.imports.claims.forms import (
    AuthorActionForm,
    AuthorActionResult,
    AuthorsObject,
    AuthorsQuery,
    Name,
)
from hearth.core.imports.slack_ids import id_from_name
from hearth.core.operations import OPERATOR, operation
from hearth.core.serialization import Snowflake
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope

_SLACK_ID = re.compile(r"[UWB][A-Z0-9]{8,20}")
"""A Slack user or app ID. Uppercase only, so that usernames do not match."""


class OperatorAuthorsQuery(Struct, kw_only=True):
    """A query for a page of authors. `guild` is a name or an ID."""

    guild: str
    query: Name = ""
    claimed: bool | None = None
    after: Snowflake = 0
    limit: Annotated[int, Meta(ge=1, le=200)] = 50
    with_counts: bool = False


class OperatorAuthorActionForm(Struct, kw_only=True):
    """An action on an author, given by ID or former username. `user` is a local user."""

    guild: str
    author: Name
    step: Literal["assign", "decline", "release", "restore", "link", "erase"]
    user: str | None = None


class ObjectionForm(Struct, kw_only=True):
    """A user's ID on the source service. `lift` withdraws the objection.

    `slack_id`, such as "U012AB3CD", can be given instead of `id`.
    """

    id: Snowflake | None = None
    slack_id: str | None = None
    lift: bool = False


class ObjectionResult(Struct):
    """The number of guilds from which the user's messages are being deleted."""

    guilds: int


@operation()
async def list_authors_as_operator(
    scope: OperatorScope, body: OperatorAuthorsQuery
) -> AuthorsObject:
    """List the imported authors of a guild, and the open requests."""
    params = {"guild_id": await find_guild_id(scope.runtime, body.guild)}
    query = convert(body, AuthorsQuery, from_attributes=True)
    return await dispatch(scope.runtime, list_imported_authors, OPERATOR, params, None, query)


@operation()
async def steer_author_as_operator(
    scope: OperatorScope, body: OperatorAuthorActionForm
) -> AuthorActionResult:
    """Run an administrator's action on an imported author."""
    runtime = scope.runtime
    guild_id = await find_guild_id(runtime, body.guild)
    params = {
        "guild_id": guild_id,
        "author_id": await find_author_id(runtime, guild_id, body.author),
    }
    user_id = None if body.user is None else (await find_user(runtime, body.user)).id
    await log_operator_action(scope, f"{body.step}_author", params["author_id"])
    step = AuthorActionForm(step=body.step, user_id=user_id)
    return await dispatch(runtime, steer_imported_author, OPERATOR, params, step)


async def find_author_id(runtime: Runtime, guild_id: int, text: str) -> int:
    """Return the ID of the author with this ID or old username, or raise."""
    is_id = text.isascii() and text.isdecimal() and int(text) <= MAX_ID
    if is_id and await runtime.metadata.get_authors(guild_id, [int(text)]):
        return int(text)
    author = await find_author_by_username(runtime, guild_id, text)
    if author is None:
        raise ApiError(UNKNOWN_AUTHOR)
    return author.id


@operation()
async def record_objection(scope: OperatorScope, body: ObjectionForm) -> ObjectionResult:
    """Exclude a user from all imports, and delete their previously imported data."""
    runtime, foreign_id = scope.runtime, _parse_foreign_id(body)
    # Log no target, because the point of an objection is not to keep the ID.
    await log_operator_action(scope, "lift_objection" if body.lift else "record_objection")
    if not body.lift:
        return ObjectionResult(await add_global_objection(runtime, foreign_id))
    await remove_objections(runtime, foreign_id)
    return ObjectionResult(0)


def _parse_foreign_id(body: ObjectionForm) -> int:
    """Return the numeric foreign ID that imports use for the user."""
    if body.id is not None:
        return body.id
    if body.slack_id is None:
        raise invalid_form((("id",), "BASE_TYPE_REQUIRED", "This field is required"))
    if not _SLACK_ID.fullmatch(body.slack_id):
        text = "This is not a user ID. Enter a number, or a Slack member ID such as U012AB3CD."
        raise invalid_form((("slack_id",), "SLACK_ID_INVALID", text))
    return id_from_name(body.slack_id)
