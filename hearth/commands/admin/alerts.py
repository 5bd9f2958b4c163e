"""`hearth admin alert`, the confirmations that alerts ask for, and `hearth admin operator`."""

import click

from hearth.commands.admin.client import AdminClient, admin_command, confirm, yes_option


@click.group()
def alert() -> None:
    """List and clear server alerts."""


@alert.command("list")
@admin_command
def list_alerts(operator: AdminClient) -> None:
    """List the alerts, newest first."""
    value = operator.call("list_alerts")
    lines = (f"{a['key']} since {a['since']}\n{a['text']}\n{a['remedy']}" for a in value["alerts"])
    operator.show_list(value, lines)


@alert.command("clear")
@click.argument("key")
@admin_command
def clear_alert(operator: AdminClient, key: str) -> None:
    """Clear an alert. It returns if the problem persists."""
    if not operator.call("delete_alert", {"key": key})["found"]:
        raise click.ClickException("There is no such alert; `hearth admin alert list` lists them.")
    operator.show({}, f"Cleared the alert {key}.")


@click.command("confirm-clock")
@yes_option
@admin_command
def confirm_clock(operator: AdminClient, yes: bool) -> None:
    """Accept the system time after downtime or a clock change."""
    confirm("Permanently delete everything that has expired by the server's system time?", yes)
    operator.call("confirm_clock")
    operator.show({}, "Ages now count from the system time.")


@click.command("confirm-data")
@yes_option
@admin_command
def confirm_data(operator: AdminClient, yes: bool) -> None:
    """Accept this server's data after a move, a restore or a return to a snapshot."""
    confirm("Permanently delete what only newer data or another server uses?", yes)
    operator.call("confirm_data")
    operator.show({}, "This server now counts as the original, and resumes what it held back.")


@click.command("confirm-removals")
@click.argument("guild", metavar="COMMUNITY")
@yes_option
@admin_command
def confirm_removals(operator: AdminClient, guild: str, yes: bool) -> None:
    """Remove the members who have lost their single sign-on group for a community."""
    confirm("Kick all members whose groups no longer grant this community?", yes)
    result = operator.call("confirm_sso_removals", {"guild": guild})
    operator.show(result, f"Members removed: {result['removed']}.")


@click.group("operator")
def operators() -> None:
    """Manage operators, who can use the console and receive alerts."""


@operators.command("list")
@admin_command
def list_operators(operator: AdminClient) -> None:
    """List the operators, and whether email can reach them."""
    value = operator.call("list_operators")
    lines = [
        f"{operator['id']} {operator['username']} {operator['state']},"
        f" {'has a' if operator['verified'] else 'no'} confirmed email address"
        for operator in value["operators"]
    ]
    nobody = "There are none. Add one with `hearth admin operator add USER`."
    operator.show(value, *(lines or [nobody]))


@operators.command("add")
@click.argument("name", metavar="USER")
@admin_command
def add_operator(operator: AdminClient, name: str) -> None:
    """Make a user an operator, with full control of the server in the console."""
    operator.call("add_operator", {"user": name})
    operator.show({}, f"{name} is now an operator and can manage the entire server in the console.")


@operators.command("remove")
@click.argument("name", metavar="USER")
@admin_command
def remove_operator(operator: AdminClient, name: str) -> None:
    """Revoke a user's access to the console and to alerts."""
    operator.call("remove_operator", {"user": name})
    operator.show({}, f"{name} is not an operator, and has no access to the console or alerts.")
