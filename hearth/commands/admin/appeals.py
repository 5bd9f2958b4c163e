"""`hearth admin appeal`: appeals by users who were banned from a guild."""

from collections.abc import Iterator
from typing import Any

import click

from hearth.commands.admin.client import AdminClient, admin_command


@click.group()
def appeal() -> None:
    """Review ban appeals."""


@appeal.command("list")
@click.option("--guild", "guild_name", metavar="GUILD", help="Only this guild's appeals.")
@click.option("--decided", is_flag=True, help="List decided appeals instead of open ones.")
@click.option("--before", type=int, help="Only IDs below this one.")
@click.option("--limit", type=int, default=50, help="Maximum number of results, up to 100.")
@admin_command
def list_appeals(
    operator: AdminClient, guild_name: str | None, decided: bool, before: int | None, limit: int
) -> None:
    """List the open appeals of all guilds, newest first."""
    body = {"guild": guild_name, "decided": decided, "before": before, "limit": limit}
    value = operator.call("list_appeals_as_operator", body)
    operator.show_list(
        value, (line for appeal in value["appeals"] for line in _format_appeal(appeal))
    )


def _format_appeal(item: dict[str, Any]) -> Iterator[str]:
    name, guild = item["user"]["username"], item["guild_name"]
    yield f"{item['id']} {item['created_at'][:10]} {item['state']}: {name} in {guild}"
    for label, key in (("ban", "ban_reason"), ("appeal", "text"), ("answer", "answer")):
        if item[key]:
            yield f"  {label}: {' '.join(item[key].split())}"


@appeal.command("accept")
@click.argument("appeal_id", metavar="APPEAL", type=int)
@click.option("--answer", default="", help="Message to the banned user.")
@admin_command
def accept_appeal(operator: AdminClient, appeal_id: int, answer: str) -> None:
    """Accept an appeal and lift the ban, even if moderators have denied it."""
    body = {"appeal": appeal_id, "state": "accepted", "answer": answer}
    value = operator.call("decide_appeal_as_operator", body)
    operator.show(value, f"{value['user']['username']} can join {value['guild_name']} again.")


@appeal.command("deny")
@click.argument("appeal_id", metavar="APPEAL", type=int)
@click.option("--answer", default="", help="Message to the banned user.")
@admin_command
def deny_appeal(operator: AdminClient, appeal_id: int, answer: str) -> None:
    """Deny an appeal. The user can appeal again after 30 days."""
    body = {"appeal": appeal_id, "state": "denied", "answer": answer}
    value = operator.call("decide_appeal_as_operator", body)
    operator.show(value, f"{value['user']['username']} stays banned from {value['guild_name']}.")
