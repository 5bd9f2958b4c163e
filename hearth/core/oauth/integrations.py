"""Integrations: applications that were added to a guild (Discord reference, "Guild resource")."""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.serialization import Bits, Snowflake
from hearth.core.users.models import Application, User, UserObject, user_object

BOT_SCOPE = "bot"
COMMANDS_SCOPE = "applications.commands"


class Integration(Struct, frozen=True, gc=False, kw_only=True):
    """An application in a guild. `user_id` is the user who added it, member or not.

    Without the `bot` scope, the guild has only its commands. Bots that the operator has added have
    no stored integration. In the API, an integration has the ID of its application.
    """

    guild_id: int
    application_id: int
    bot_id: int
    user_id: int
    scopes: tuple[str, ...] = ()
    is_cap_deferred: bool = False
    """Set by the upgrade that capped all bots, until `user_id` is demoted or leaves."""


class InstallRequest(Struct, kw_only=True):
    """An application that a user adds. Without `permissions`, the bot's role stays as it is."""

    application_id: Snowflake
    scopes: Annotated[list[str], Meta(max_length=2)]
    permissions: Bits | None = None
    only_check: bool = False


class AccountObject(Struct, gc=False):
    """The bot of an integration."""

    id: str
    name: str


class IntegrationApplicationObject(Struct, gc=False, kw_only=True):
    """The application of an integration. It has a `bot` if the bot is a member."""

    id: str
    name: str
    icon: str | None
    description: str
    type: None = None
    summary: str = ""
    """Removed from Discord's reference, but discord.py needs it."""
    bot: UserObject | UnsetType = UNSET


class IntegrationObject(Struct, gc=False, kw_only=True):
    """An integration. `user` has added it. Only events have `guild_id`."""

    id: str
    name: str
    account: AccountObject
    application: IntegrationApplicationObject
    scopes: tuple[str, ...]
    type: str = "discord"
    enabled: bool = True
    user: UserObject | UnsetType = UNSET
    guild_id: str | UnsetType = UNSET


def integration_object(
    application: Application, bot: User, added_by: User | None, *, is_member: bool
) -> IntegrationObject:
    """Serialize an integration."""
    return IntegrationObject(
        id=str(application.id),
        name=application.name,
        account=AccountObject(str(bot.id), application.name),
        application=IntegrationApplicationObject(
            id=str(application.id),
            name=application.name,
            icon=application.icon,
            description=application.description,
            bot=user_object(bot) if is_member else UNSET,
        ),
        scopes=(COMMANDS_SCOPE, BOT_SCOPE) if is_member else (COMMANDS_SCOPE,),
        user=UNSET if added_by is None else user_object(added_by),
    )


class GuildBotObject(Struct, gc=False, kw_only=True):
    """An integration with its bot's permissions in the guild.

    `permissions` are the effective ones. `withheld` are granted by the bot's roles, but not held by
    the user who added it. `stranded` means that the bot has no permissions because that user left.
    """

    integration: IntegrationObject
    role_id: str | None
    permissions: str
    withheld: str
    stranded: bool
    paused: bool = False
    """Whether the bot is stranded because its owner was kicked or banned."""
    cap_deferred: bool = False
    """Whether the bot, which was added before version 0.3.0, still has what is `withheld`."""


class GuildBotsObject(Struct, gc=False, kw_only=True):
    """A guild's integrations."""

    bots: list[GuildBotObject]
