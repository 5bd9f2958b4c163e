"""`hearth admin restriction`: the restrictions that a restore has kept."""

from collections.abc import Callable
from typing import Any

import click

from hearth.commands.admin.client import AdminClient, admin_command, confirm, yes_option

_PAGE_SIZE = 1000


@click.group()
def restriction() -> None:
    """Review the newer bans and other restrictions that a restore has kept."""


def _filters(command: Callable[..., None]) -> Callable[..., None]:
    kind = click.option("--kind", help="Only this kind, such as ban.")
    guild = click.option("--community", "guild", help="Only those of this community.")
    return kind(guild(command))


@restriction.command("list")
@_filters
@admin_command
def list_restrictions(operator: AdminClient, kind: str | None, guild: str | None) -> None:
    """List the restrictions with their IDs and kinds."""
    query: dict[str, Any] = {"kind": kind, "guild": guild, "limit": _PAGE_SIZE}
    rows: list[dict[str, Any]] = []
    while page := operator.call("list_kept_restrictions", query)["restrictions"]:
        rows += page
        query["after"] = page[-1]["id"]
    lines = (
        f"{row['id']} {row['kind']} {row['subject']} {', '.join(row['changes'])}".rstrip()
        for row in rows
    )
    operator.show_list({"restrictions": rows}, lines)


@restriction.command("lift")
@click.argument("id", required=False)
@_filters
@yes_option
@admin_command
def lift(
    operator: AdminClient, id: str | None, kind: str | None, guild: str | None, yes: bool
) -> None:
    """Give back the access that the backup had. Without an ID, lift all that match."""
    if id is None:
        confirm("Lift all matching restrictions, and give their access back?", yes)
    result = _decide(operator, {"id": id, "kind": kind, "guild": guild, "lift": True})
    text = f"Lifted: {result['decided']}. Changed or gone since the restore: {result['outdated']}."
    operator.show(result, text)


@restriction.command("keep")
@click.argument("id", required=False)
@_filters
@yes_option
@admin_command
def keep(
    operator: AdminClient, id: str | None, kind: str | None, guild: str | None, yes: bool
) -> None:
    """Take restrictions off the list. Without an ID, keep all that match."""
    if id is None:
        confirm("Keep all matching restrictions, and take them off the list?", yes)
    result = _decide(operator, {"id": id, "kind": kind, "guild": guild, "lift": False})
    operator.show(result, f"Kept: {result['decided']}.")


def _decide(operator: AdminClient, decision: dict[str, Any]) -> dict[str, int]:
    totals = {"decided": 0, "outdated": 0}
    while True:
        result = operator.call("decide_kept_restrictions", decision)
        totals = {name: number + result[name] for name, number in totals.items()}
        if not result["remaining"]:
            break
    if not any(totals.values()):
        raise click.ClickException(
            "There is no such restriction; `hearth admin restriction list` lists them."
        )
    return totals
