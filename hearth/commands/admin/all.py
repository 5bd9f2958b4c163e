"""`hearth admin` with all its subcommands. Each is imported only when it runs."""

from hearth.commands.admin.cli import admin
from hearth.commands.lazy import LazyCommands

_SUBCOMMANDS = {
    "alert": "admin.alerts:alert",
    "appeal": "admin.appeals:appeal",
    "author": "admin.authors:author",
    "backup": "admin.backups:backup",
    "ban": "admin.bans:ban",
    "bot": "admin.bots:bot",
    "cert": "admin.cert:cert",
    "confirm-clock": "admin.alerts:confirm_clock",
    "confirm-data": "admin.alerts:confirm_data",
    "confirm-removals": "admin.alerts:confirm_removals",
    "emoji": "admin.expressions:emoji",
    "guild": "admin.guilds:guild",
    "import": "admin.imports:imports",
    "invite": "admin.invites:invite",
    "message": "admin.messages:message",
    "operator": "admin.alerts:operators",
    "repair": "admin.repair:repair",
    "restore": "admin.backups:restore",
    "restriction": "admin.restrictions:restriction",
    "role": "admin.roles:role",
    "settings": "admin.stored_settings:stored_settings",
    "sticker": "admin.expressions:sticker",
    "user": "admin.users:user",
}

admin.commands = LazyCommands({**admin.commands, **_SUBCOMMANDS})
