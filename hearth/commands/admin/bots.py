"""`hearth admin bot`: bots and their tokens."""

import click

from hearth.commands.admin.client import AdminClient, admin_command, pagination_options


@click.group()
def bot() -> None:
    """Manage bots."""


@bot.command("create")
@click.argument("name")
@click.option(
    "--owner", required=True, metavar="USER", help="The user who owns the bot, by name or ID."
)
@click.option("--guild", "guild_name", metavar="GUILD", help="Guild that the bot joins.")
@click.option(
    "--permissions",
    type=int,
    default=0,
    help="Permissions of the bot's role in this guild, as a number.",
)
@admin_command
def create_bot(
    operator: AdminClient,
    name: str,
    owner: str,
    guild_name: str | None,
    permissions: int,
) -> None:
    """Create a bot and print its token."""
    guild_id = None if guild_name is None else operator.resolve_guild(guild_name)
    created = operator.call("create_bot", {"username": name, "owner": owner})
    if guild_id is not None:
        body = {"user": created["user_id"], "permissions": permissions}
        operator.call("join_bot", body, guild_id=guild_id)
    operator.show(
        created, f"Created the bot {name} ({created['user_id']}). Token: {created['token']}"
    )


@bot.command("list")
@pagination_options
@admin_command
def list_bots(operator: AdminClient, after: int, limit: int) -> None:
    """List bots and their owners, by ID."""
    value = operator.call("list_bots", {"after": after, "limit": limit})
    operator.show_list(
        value,
        (f"{b['id']} {b['username']} of {b['owner']} {b['state']}" for b in value["bots"]),
    )


@bot.command("token")
@click.argument("name", metavar="USER")
@admin_command
def reset_token(operator: AdminClient, name: str) -> None:
    """Revoke all tokens of a bot and print a new one."""
    value = operator.call("reset_bot_token", {"user": name})
    operator.show(value, value["token"])
