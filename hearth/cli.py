"""The `hearth` command, put together from the files in `hearth/commands`."""

import os

import click

from hearth import __version__
from hearth.commands.admin import admin
from hearth.commands.alerts import alert, operators
from hearth.commands.appeal import appeal
from hearth.commands.author import author
from hearth.commands.backup import backup, restore
from hearth.commands.backups import backups
from hearth.commands.ban import ban
from hearth.commands.bot import bot
from hearth.commands.cert import cert
from hearth.commands.cluster import cluster
from hearth.commands.doctor import doctor
from hearth.commands.emoji import emoji
from hearth.commands.files import files
from hearth.commands.guild import guild
from hearth.commands.imports import imports
from hearth.commands.invite import invite
from hearth.commands.message import message
from hearth.commands.messages import messages
from hearth.commands.move import move
from hearth.commands.proxy import proxy
from hearth.commands.role import role
from hearth.commands.rollback import rollback
from hearth.commands.serve import serve
from hearth.commands.sticker import sticker
from hearth.commands.stored_settings import stored_settings
from hearth.commands.upgrade import upgrade
from hearth.commands.user import user


@click.group()
@click.version_option(__version__, prog_name="hearth")
def main() -> None:
    """Run and manage a Hearth chat server."""
    # Every file of every command and child process is private, unless its code sets another mode.
    previous = os.umask(0o077)
    click.get_current_context().call_on_close(lambda: os.umask(previous))


main.add_command(serve)
main.add_command(admin)
admin.add_command(alert)
admin.add_command(operators)
admin.add_command(imports)
admin.add_command(stored_settings)
main.add_command(doctor)
main.add_command(backups)
main.add_command(cluster)
main.add_command(proxy)
main.add_command(move)
main.add_command(upgrade)
main.add_command(rollback)
main.add_command(files)
main.add_command(messages)
admin.add_command(appeal)
admin.add_command(author)
for each in (user, guild, bot, invite, role, ban, emoji, sticker, message, cert, backup, restore):
    admin.add_command(each)
