"""`hearth admin invite`: invites to guilds."""

import click

from hearth.commands.admin.client import AdminClient, admin_command


@click.group()
def invite() -> None:
    """Manage guild invites."""


@invite.command("list")
@click.argument("guild_name", metavar="GUILD")
@admin_command
def list_invites(operator: AdminClient, guild_name: str) -> None:
    """List a guild's invites."""
    value = operator.call("list_invites_as_operator", {"guild": guild_name})
    operator.show_list(
        value,
        (
            f"{i['code']} to {i['channel']['name']}, used {i['uses']} times,"
            f" {'expires ' + i['expires_at'] if i['expires_at'] else 'never expires'}"
            for i in value["invites"]
        ),
    )


@invite.command("create")
@click.argument("channel", type=int)
@click.option("--max-age", type=int, default=86400, help="Seconds until it expires. 0 means never.")
@click.option("--max-uses", type=int, default=0, help="Maximum number of uses. 0 means no limit.")
@admin_command
def create_invite(operator: AdminClient, channel: int, max_age: int, max_uses: int) -> None:
    """Create an invite to a channel and print its code."""
    body = {"channel": channel, "max_age": max_age, "max_uses": max_uses}
    value = operator.call("create_invite", body)
    operator.show(value, value["id"])


@invite.command("delete")
@click.argument("code")
@admin_command
def delete_invite(operator: AdminClient, code: str) -> None:
    """Revoke an invite."""
    value = operator.call("delete_invite", {"code": code})
    operator.show(value, f"Revoked the invite {code}.")
