"""The `hearth` command, assembled from the modules in `hearth/commands`."""

import os

import click

from hearth import __version__
from hearth.commands.admin.alerts import alert, operators
from hearth.commands.admin.appeals import appeal
from hearth.commands.admin.authors import author
from hearth.commands.admin.backups import backup, restore
from hearth.commands.admin.bans import ban
from hearth.commands.admin.bots import bot
from hearth.commands.admin.cert import cert
from hearth.commands.admin.cli import admin
from hearth.commands.admin.expressions import emoji, sticker
from hearth.commands.admin.guilds import guild
from hearth.commands.admin.imports import imports
from hearth.commands.admin.invites import invite
from hearth.commands.admin.messages import message
from hearth.commands.admin.roles import role
from hearth.commands.admin.stored_settings import stored_settings
from hearth.commands.admin.users import user
from hearth.commands.backups import backups
from hearth.commands.cluster import cluster
from hearth.commands.doctor.cli import doctor
from hearth.commands.health import health
from hearth.commands.proxy import proxy
from hearth.commands.serve import serve
from hearth.commands.transfer.files import files
from hearth.commands.transfer.messages import messages
from hearth.commands.transfer.move import move
from hearth.commands.upgrades.rollback import rollback
from hearth.commands.upgrades.upgrade import upgrade


@click.group()
@click.version_option(__version__, prog_name="hearth")
def main() -> None:
    """Run and manage a Hearth chat server."""
    # Files are private by default, in every command and child process.
    previous = os.umask(0o077)
    click.get_current_context().call_on_close(lambda: os.umask(previous))


main.add_command(serve)
main.add_command(admin)
admin.add_command(alert)
admin.add_command(operators)
admin.add_command(imports)
admin.add_command(stored_settings)
main.add_command(doctor)
main.add_command(health)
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
