"""The first step of an import by bot: the operator sees the bot of a token, and its communities."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.errors import invalid_form
from hearth.core.imports.reasons import sentence
from hearth.core.models.imports import BotToken
from hearth.core.operations import operation
from hearth.core.ports.discord import BotReport
from hearth.core.ports.imports import SourceFailed
from hearth.world.scopes import AsOperator


class BotAsked(Struct, kw_only=True):
    """A bot of Discord, or of the Hearth at `address`."""

    token: BotToken
    address: Annotated[str, Meta(min_length=1, max_length=300)] | None = None


@operation(name="describe_import_bot")
async def describe_import_bot(here: AsOperator, body: BotAsked) -> BotReport:
    """Return a bot's communities and invite links. The token is not stored.

    A failure is an error of the form, whose code is the reason in capitals.
    """
    try:
        return await here.world.discord().describe_bot(body.token, body.address)
    except SourceFailed as failed:
        field = "address" if body.address and not failed.reason.startswith("token") else "token"
        raise invalid_form(((field,), failed.reason.upper(), sentence(failed.reason))) from None
