"""`hearth admin guild`: guilds, which members know as communities."""

from pathlib import Path

import click

from hearth.commands.admin.client import (
    AdminClient,
    admin_command,
    confirm,
    pagination_options,
    yes_option,
)
from hearth.commands.admin.exports import fetch_export
from hearth.commands.admin.local_copies import describe_local_copies
from hearth.commands.formatting import format_size, pluralize

CHANNEL_TYPE_NAMES = {
    0: "text",
    2: "voice",
    4: "category",
    5: "announcements",
    13: "stage",
    15: "forum",
    16: "media",
}
"""Names of the channel types, for text output."""


@click.group()
def guild() -> None:
    """Manage guilds. The web client calls them communities."""


@guild.command("create")
@click.argument("name")
@click.option(
    "--owner", required=True, metavar="USER", help="The user who owns the guild, by name or ID."
)
@admin_command
def create_guild(operator: AdminClient, name: str, owner: str) -> None:
    """Create a guild with a text channel and a voice channel."""
    created = operator.call("create_guild", {"name": name, "owner": owner})
    operator.show(created, f"Created the guild {name} ({created['id']}).")


@guild.command("join")
@click.argument("guild_name", metavar="GUILD")
@click.argument("user_name", metavar="USER")
@admin_command
def join_guild(operator: AdminClient, guild_name: str, user_name: str) -> None:
    """Add a user or bot to a guild."""
    guild_id = operator.resolve_guild(guild_name)
    operator.call("join_guild", {"user": user_name}, guild_id=guild_id)
    operator.show({}, f"{user_name} is a member of {guild_name}.")


@guild.command("list")
@pagination_options
@admin_command
def list_guilds(operator: AdminClient, after: int, limit: int) -> None:
    """List guilds by ID, with their number of members and the size of their files."""
    value = operator.call("list_guilds", {"after": after, "limit": limit})
    operator.show_list(
        value,
        (
            f"{g['id']} {g['name']}: {pluralize(g['members'], 'member')},"
            f" {format_size(g['file_bytes'])} of files"
            for g in value["guilds"]
        ),
    )


@guild.command("show")
@click.argument("name", metavar="GUILD")
@admin_command
def show_guild(operator: AdminClient, name: str) -> None:
    """Show a guild, its owner and its channels."""
    value = operator.call("show_guild", {"guild": name})
    lines = [
        f"{value['id']} {value['name']}, guild of {value['owner']}, created {value['created_at']}",
        f"{pluralize(value['members'], 'member')}, {pluralize(value['roles'], 'role')},"
        f" {pluralize(value['files'], 'file')} ({format_size(value['file_bytes'])})",
        *(
            f"{each['id']} {each['name']} ({CHANNEL_TYPE_NAMES.get(each['type'], each['type'])})"
            for each in value["channel_list"]
        ),
    ]
    operator.show_list(value, lines)


@guild.command("members")
@click.argument("name", metavar="GUILD")
@pagination_options
@admin_command
def list_members(operator: AdminClient, name: str, after: int, limit: int) -> None:
    """List a guild's members, by ID."""
    body = {"guild": name, "after": after, "limit": limit}
    value = operator.call("list_members_as_operator", body)
    operator.show_list(
        value,
        (
            f"{m['user']['id']} {m['user']['username']} since {m['joined_at']}"
            for m in value["members"]
        ),
    )


@guild.command("usage")
@click.argument("name", metavar="[GUILD]", required=False)
@admin_command
def measure_guilds(operator: AdminClient, name: str | None) -> None:
    """Show the storage used by one guild's messages and files, or by each guild's."""
    names = [name] if name is not None else operator.list_guild_ids()
    value = {"guilds": [operator.call("measure_guild", {"guild": name}) for name in names]}
    operator.show_list(
        value,
        (
            f"{g['id']} {g['name']}: {pluralize(g['messages'], 'message')}"
            f" ({format_size(g['message_bytes'])}), {pluralize(g['files'], 'file')}"
            f" ({format_size(g['file_bytes'])})"
            for g in value["guilds"]
        ),
    )


@guild.command("export")
@click.argument("name", metavar="GUILD")
@click.argument("file", type=click.Path(path_type=Path))
@admin_command
def export_guild(operator: AdminClient, name: str, file: Path) -> None:
    """Write a guild with its messages and files to a new zip file. The operator log records it."""
    fetch_export(operator, "export_guild", {"guild": name}, file)
    operator.show({"file": str(file)}, f"{file} contains {name}.")


@guild.command("delete")
@click.argument("name", metavar="GUILD")
@yes_option
@admin_command
def delete_guild(operator: AdminClient, name: str, yes: bool) -> None:
    """Delete a guild with its channels and messages. You can restore it for the undo period."""
    confirm(f"Delete {name} with all its channels and messages?", yes)
    value = operator.call("delete_guild_as_operator", {"guild": name})
    operator.show(value, f"Deleted {name}.")


@guild.command("deleted")
@admin_command
def list_deleted_guilds(operator: AdminClient) -> None:
    """List the deleted guilds that you can still restore."""
    value = operator.call("list_deleted_guilds")
    lines = (f"{g['id']} {g['name']} kept until {g['expires_at']}" for g in value["guilds"])
    operator.show_list(value, lines)


@guild.command("restore")
@click.argument("name", metavar="GUILD")
@click.option("--owner", metavar="USER", help="Make this user the owner.")
@admin_command
def restore_guild(operator: AdminClient, name: str, owner: str | None) -> None:
    """Restore a deleted guild with its members, messages and files."""
    value = operator.call("restore_guild_as_operator", {"guild": name, "owner": owner})
    operator.show(value, f"Restored {name}.")


@guild.command("erase")
@click.argument("name", metavar="GUILD")
@yes_option
@admin_command
def erase_guild(operator: AdminClient, name: str, yes: bool) -> None:
    """Erase a deleted guild now, so that nobody can restore it."""
    confirm(f"Erase the deleted guild {name} permanently?", yes)
    value = operator.call("erase_guild_as_operator", {"guild": name})
    operator.show(value, f"Erased {name}.")


@guild.command("erase-deleted")
@click.argument("name", metavar="GUILD")
@yes_option
@admin_command
def erase_deleted(operator: AdminClient, name: str, yes: bool) -> None:
    """Erase what moderators have deleted in a guild, so that nobody can restore it."""
    confirm(f"Erase the deleted channels, roles and messages of {name} permanently?", yes)
    value = operator.call("erase_deleted_as_operator", {"guild": name})
    operator.show(value, f"Erased all deleted content in {name}.", *describe_local_copies(operator))


@guild.command("transfer")
@click.argument("name", metavar="GUILD")
@click.argument("user_name", metavar="USER")
@admin_command
def transfer_guild(operator: AdminClient, name: str, user_name: str) -> None:
    """Make a member the owner of a guild."""
    value = operator.call("transfer_guild", {"guild": name, "user": user_name})
    operator.show(value, f"{user_name} now owns {name}.")
