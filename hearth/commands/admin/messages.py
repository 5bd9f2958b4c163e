"""`hearth admin message`: single messages."""

import click

from hearth.commands.admin.client import AdminClient, admin_command
from hearth.commands.formatting import format_size


@click.group()
def message() -> None:
    """Show or delete one message. To read a channel, use `messages`."""


@message.command("show")
@click.argument("channel", type=int)
@click.argument("message_id", metavar="MESSAGE", type=int)
@admin_command
def show_message(operator: AdminClient, channel: int, message_id: int) -> None:
    """Print a message. The operator log records it."""
    value = operator.call("show_message", {"channel": channel, "message": message_id})
    item = value["message"]
    lines = [
        f"{item['timestamp']} {item['author']['username']}: {item['content']}",
        *(
            f"{attachment['filename']} ({format_size(attachment['size'])})"
            for attachment in item["attachments"]
        ),
    ]
    if value["private"]:
        lines.insert(0, "This channel is private. The operator log records that you read it.")
    operator.show_list(value, lines)


@message.command("delete")
@click.argument("channel", type=int)
@click.argument("message_id", metavar="MESSAGE", type=int)
@admin_command
def delete_message(operator: AdminClient, channel: int, message_id: int) -> None:
    """Delete any user's message."""
    body = {"channel": channel, "message": message_id}
    value = operator.call("delete_message_as_operator", body)
    operator.show(value, f"Deleted message {message_id}.")
