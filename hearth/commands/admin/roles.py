"""`hearth admin role`: roles of members."""

import click

from hearth.commands.admin.client import AdminClient, admin_command


@click.group()
def role() -> None:
    """Manage guild roles."""


@role.command("list")
@click.argument("guild_name", metavar="GUILD")
@admin_command
def list_roles(operator: AdminClient, guild_name: str) -> None:
    """List a guild's roles."""
    value = operator.call("list_roles_as_operator", {"guild": guild_name})
    roles = sorted(value["roles"], key=lambda role: -role["position"])
    operator.show_list(value, (f"{r['id']} {r['name']} {r['permissions']}" for r in roles))


@role.command("grant")
@click.argument("guild_name", metavar="GUILD")
@click.argument("user_name", metavar="USER")
@click.argument("role_name", metavar="ROLE")
@admin_command
def grant_role(operator: AdminClient, guild_name: str, user_name: str, role_name: str) -> None:
    """Give a member a role."""
    body = {"guild": guild_name, "user": user_name, "role": role_name}
    value = operator.call("grant_role", body)
    operator.show(value, f"{user_name} now has {role_name} in {guild_name}.")


@role.command("revoke")
@click.argument("guild_name", metavar="GUILD")
@click.argument("user_name", metavar="USER")
@click.argument("role_name", metavar="ROLE")
@admin_command
def revoke_role(operator: AdminClient, guild_name: str, user_name: str, role_name: str) -> None:
    """Remove a role from a member."""
    body = {"guild": guild_name, "user": user_name, "role": role_name}
    value = operator.call("revoke_role", body)
    operator.show(value, f"{user_name} no longer has {role_name} in {guild_name}.")
