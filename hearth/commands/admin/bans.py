"""`hearth admin ban`: bans from guilds."""

import click

from hearth.commands.admin.client import AdminClient, admin_command, pagination_options


@click.group()
def ban() -> None:
    """Manage guild bans."""


@ban.command("list")
@click.argument("guild_name", metavar="GUILD")
@pagination_options
@admin_command
def list_bans(operator: AdminClient, guild_name: str, after: int, limit: int) -> None:
    """List the users who are banned from a guild, by ID."""
    body = {"guild": guild_name, "after": after, "limit": limit}
    value = operator.call("list_bans_as_operator", body)
    operator.show_list(
        value,
        (
            f"{b['user']['id']} {b['user']['username']}: {b['reason'] or 'no reason given'}"
            for b in value["bans"]
        ),
    )


@ban.command("add")
@click.argument("guild_name", metavar="GUILD")
@click.argument("user_name", metavar="USER")
@click.option("--reason", help="Reason, for the audit log.")
@click.option(
    "--delete-message-seconds",
    "seconds",
    type=int,
    default=0,
    help="Also delete messages from the last N seconds, up to 604800.",
)
@admin_command
def add_ban(
    operator: AdminClient, guild_name: str, user_name: str, reason: str | None, seconds: int
) -> None:
    """Ban a user from a guild, even if they are not a member."""
    body = {"guild": guild_name, "user": user_name, "reason": reason}
    value = operator.call("add_ban", {**body, "delete_message_seconds": seconds})
    operator.show(value, f"{user_name} is banned from {guild_name}.")


@ban.command("remove")
@click.argument("guild_name", metavar="GUILD")
@click.argument("user_name", metavar="USER")
@admin_command
def remove_ban(operator: AdminClient, guild_name: str, user_name: str) -> None:
    """Lift a ban. The user needs an invite to come back."""
    value = operator.call("remove_ban", {"guild": guild_name, "user": user_name})
    operator.show(value, f"{user_name} can join {guild_name} again.")
