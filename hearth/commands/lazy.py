"""Imports a command at its first use, so that a server doesn't hold all the others in memory."""

from collections.abc import Iterator, Mapping, MutableMapping
from pkgutil import resolve_name

import click


class LazyCommands(MutableMapping[str, click.Command]):
    """A group's commands, which may be `module:attribute` paths within `hearth.commands`."""

    def __init__(self, commands: Mapping[str, click.Command | str]) -> None:
        self._commands = dict(commands)

    def __getitem__(self, name: str) -> click.Command:
        command = self._commands[name]
        if isinstance(command, str):
            command = resolve_name(f"hearth.commands.{command}")
        return _keep_summaries(command)

    def __setitem__(self, name: str, command: click.Command) -> None:
        self._commands[name] = command

    def __delitem__(self, name: str) -> None:
        del self._commands[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._commands)

    def __len__(self) -> int:
        return len(self._commands)


def _keep_summaries(command: click.Command) -> click.Command:
    """Make command lists wrap a long summary. Click would truncate it."""
    command.short_help = command.get_short_help_str(limit=1000)
    if isinstance(command, click.Group) and not isinstance(command.commands, LazyCommands):
        for subcommand in command.commands.values():
            _keep_summaries(subcommand)
    return command
