"""`hearth admin author`: the authors of imported guilds, and users who object to an import."""

import json
from collections.abc import Iterator
from typing import Any

import click

from hearth.commands.admin.client import AdminClient, admin_command, confirm, yes_option


@click.group()
def author() -> None:
    """Manage imported authors. AUTHOR is an ID or an old username."""


@author.command("list")
@click.argument("guild")
@click.option("--search", default="", help="Only authors whose old name contains this text.")
@click.option("--after", type=int, default=0, help="Only IDs above this one.")
@click.option("--limit", type=int, default=50, help="Maximum number of results, up to 200.")
@admin_command
def list_authors(operator: AdminClient, guild: str, search: str, after: int, limit: int) -> None:
    """List the authors of a guild with their claims, then the open requests."""
    body = {"guild": guild, "query": search, "after": after, "limit": limit}
    value = operator.call("list_authors_as_operator", body)
    operator.show_list(value, _format_authors(value))


def _format_authors(value: dict[str, Any]) -> Iterator[str]:
    for entry in value["authors"]:
        claimer = entry["claimed_by"]
        state = f"claimed by {claimer['username']} ({entry['proof']})" if claimer else "unclaimed"
        yield f"{entry['id']} {entry['user']['username']}: {state}{', banned' * entry['banned']}"
    for entry in value["requests"]:
        requested = entry["author"]
        name = f"{requested['user']['username']}{' (banned)' * requested['banned']}"
        yield f"request: {entry['user']['username']} asks for {name}"


@author.command("map")
@click.argument("guild")
@admin_command
def map_authors(operator: AdminClient, guild: str) -> None:
    """Print claimed authors' old and new user IDs as JSON, for `hearth bot map-ids`."""
    ids: dict[str, str] = {}
    body = {"guild": guild, "claimed": True, "limit": 200}
    while page := operator.call("list_authors_as_operator", body)["authors"]:
        body["after"] = int(page[-1]["id"])
        for entry in page:
            if entry["claimed_by"]:
                ids[entry.get("foreign_id") or entry["id"]] = entry["claimed_by"]["id"]
    click.echo(json.dumps(ids, indent=2))


def _run_step(
    operator: AdminClient, step: str, guild: str, name: str, user: str | None = None
) -> Any:
    body = {"guild": guild, "author": name, "step": step, "user": user}
    return operator.call("steer_author_as_operator", body)


@author.command("assign")
@click.argument("guild")
@click.argument("name", metavar="AUTHOR")
@click.argument("user")
@admin_command
def assign_author(operator: AdminClient, guild: str, name: str, user: str) -> None:
    """Give an author's messages to a member. This also approves the member's request."""
    value = _run_step(operator, "assign", guild, name, user)
    operator.show(value, f"Reassigning messages from {name} to {user}.")


@author.command("decline")
@click.argument("guild")
@click.argument("name", metavar="AUTHOR")
@click.argument("user")
@admin_command
def decline_request(operator: AdminClient, guild: str, name: str, user: str) -> None:
    """Decline a member's request for an author."""
    operator.show(_run_step(operator, "decline", guild, name, user), "Declined the request.")


@author.command("release")
@click.argument("guild")
@click.argument("name", metavar="AUTHOR")
@admin_command
def release_author(operator: AdminClient, guild: str, name: str) -> None:
    """Undo a claim. The member keeps their roles."""
    value = _run_step(operator, "release", guild, name)
    operator.show(value, f"Reassigning the messages back to {name}.")


@author.command("restore")
@click.argument("guild")
@click.argument("name", metavar="AUTHOR")
@admin_command
def restore_rights(operator: AdminClient, guild: str, name: str) -> None:
    """Give the member who claimed an author the old roles, overwrites and private threads."""
    value = _run_step(operator, "restore", guild, name)
    lines = [f"{kind}: {entry}" for kind in ("given", "skipped") for entry in value[kind]]
    operator.show_list(value, lines or ["There was nothing left to grant."])


@author.command("link")
@click.argument("guild")
@click.argument("name", metavar="AUTHOR")
@admin_command
def link_author(operator: AdminClient, guild: str, name: str) -> None:
    """Print a personal link that joins the guild and claims the author."""
    value = _run_step(operator, "link", guild, name)
    operator.show(value, value["url"])


@author.command("erase")
@click.argument("guild")
@click.argument("name", metavar="AUTHOR")
@yes_option
@admin_command
def erase_author(operator: AdminClient, guild: str, name: str, yes: bool) -> None:
    """Delete an author's name and messages, and keep them out of later imports of this guild."""
    confirm(f"Delete all imported messages of {name} permanently?", yes)
    operator.show(_run_step(operator, "erase", guild, name), "The messages are being deleted.")


@author.command("object")
@click.argument("foreign_id", metavar="ID")
@click.option("--lift", is_flag=True, help="Withdraw the objection. Nothing is restored.")
@yes_option
@admin_command
def object_to_imports(operator: AdminClient, foreign_id: str, lift: bool, yes: bool) -> None:
    """Exclude a user of the old service from all past and future imports.

    ID is a numeric user ID, or a Slack member ID such as U012AB3CD.
    """
    try:
        identity: dict[str, int | str] = {"id": int(foreign_id)}
    except ValueError:
        identity = {"slack_id": foreign_id}
    confirm(f"Delete all imported messages of {foreign_id} permanently?", yes or lift)
    value = operator.call("record_objection", {**identity, "lift": lift})
    done = f"This user is now excluded from imports. Guilds affected: {value['guilds']}."
    operator.show(value, "Withdrew the objection." if lift else done)
