"""`hearth admin alert` and `hearth admin operator`: the alerts, and the operators of the server."""

import click

from hearth.commands.operator import Operator, by_operator


@click.group()
def alert() -> None:
    """Problems that the server reports to its operators."""


@alert.command("list")
@by_operator
def list_alerts(operator: Operator) -> None:
    """List the alerts, the newest first."""
    value = operator.call("list_alerts")
    lines = (f"{a['key']} since {a['since']}\n{a['text']}\n{a['remedy']}" for a in value["alerts"])
    operator.lines(value, lines)


@alert.command("clear")
@click.argument("key")
@by_operator
def clear_alert(operator: Operator, key: str) -> None:
    """Clear an alert. If its problem lasts, the alert returns."""
    if not operator.call("delete_alert", {"key": key})["found"]:
        raise click.ClickException("There is no such alert; `hearth admin alert list` lists them.")
    operator.show({}, f"The alert {key} is cleared.")


@click.group("operator")
def operators() -> None:
    """The people who control the server in the console, and get its alerts."""


@operators.command("list")
@by_operator
def list_operators(operator: Operator) -> None:
    """List the operators, and whether mail can reach them."""
    value = operator.call("list_operators")
    lines = [
        f"{each['id']} {each['username']} {each['state']},"
        f" {'has a' if each['verified'] else 'no'} confirmed e-mail address"
        for each in value["operators"]
    ]
    nobody = "There are none. Add one with `hearth admin operator add USER`."
    operator.show(value, *(lines or [nobody]))


@operators.command("add")
@click.argument("name", metavar="USER")
@by_operator
def add_operator(operator: Operator, name: str) -> None:
    """Let a person control the whole server in the console, and get its alerts."""
    operator.call("add_operator", {"user": name})
    operator.show({}, f"{name} is an operator, and can manage this whole server in the console.")


@operators.command("remove")
@click.argument("name", metavar="USER")
@by_operator
def remove_operator(operator: Operator, name: str) -> None:
    """Take the console and the alerts from a person."""
    operator.call("remove_operator", {"user": name})
    operator.show({}, f"{name} is not an operator, and has neither the console nor alerts.")
