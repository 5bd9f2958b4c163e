"""`hearth admin emoji` and `hearth admin sticker`."""

from typing import Any

import click

from hearth.commands.admin.client import AdminClient, admin_command


@click.group()
def emoji() -> None:
    """Manage custom emojis."""


@emoji.command("list")
@click.argument("guild_name", metavar="GUILD")
@admin_command
def list_emojis(operator: AdminClient, guild_name: str) -> None:
    """List a guild's emojis and their creators."""
    value = operator.call("list_emojis_as_operator", {"guild": guild_name})
    operator.show_list(value, map(format_expression, value["emojis"]))


@emoji.command("delete")
@click.argument("guild_name", metavar="GUILD")
@click.argument("name", metavar="EMOJI")
@admin_command
def delete_emoji(operator: AdminClient, guild_name: str, name: str) -> None:
    """Delete an emoji and its image. Messages keep its name."""
    value = operator.call("delete_emoji", {"guild": guild_name, "emoji": name})
    operator.show(value, f"Deleted {name}.")


@click.group()
def sticker() -> None:
    """Manage stickers."""


@sticker.command("list")
@click.argument("guild_name", metavar="GUILD")
@admin_command
def list_stickers(operator: AdminClient, guild_name: str) -> None:
    """List a guild's stickers and their creators."""
    value = operator.call("list_stickers_as_operator", {"guild": guild_name})
    operator.show_list(value, map(format_expression, value["stickers"]))


@sticker.command("delete")
@click.argument("guild_name", metavar="GUILD")
@click.argument("name", metavar="STICKER")
@admin_command
def delete_sticker(operator: AdminClient, guild_name: str, name: str) -> None:
    """Delete a sticker and its image. Messages keep its name."""
    value = operator.call("delete_sticker", {"guild": guild_name, "sticker": name})
    operator.show(value, f"Deleted {name}.")


def format_expression(expression: dict[str, Any]) -> str:
    """Return an emoji or sticker as one line, with its creator."""
    creator = expression.get("user")
    return f"{expression['id']} {expression['name']}" + (
        f" by {creator['username']}" if creator else ""
    )
