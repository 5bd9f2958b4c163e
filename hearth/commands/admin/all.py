"""`hearth admin` with all its subcommands."""

from hearth.commands.admin.alerts import (
    alert,
    confirm_clock,
    confirm_data,
    confirm_removals,
    operators,
)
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
from hearth.commands.admin.repair import repair
from hearth.commands.admin.restrictions import restriction
from hearth.commands.admin.roles import role
from hearth.commands.admin.stored_settings import stored_settings
from hearth.commands.admin.users import user

for command in (
    alert,
    confirm_clock,
    confirm_data,
    confirm_removals,
    operators,
    appeal,
    author,
    backup,
    restore,
    ban,
    bot,
    cert,
    emoji,
    sticker,
    guild,
    imports,
    invite,
    message,
    repair,
    restriction,
    role,
    stored_settings,
    user,
):
    admin.add_command(command)
