"""The ports by which operators look after the server itself: its settings, figures and tasks."""

from collections.abc import Mapping
from typing import Any, Literal, Protocol

from hearth.core.models.maintenance import (
    Figures,
    Finding,
    MachineState,
    RecoveryAsked,
    SettingsShown,
    StoredSettings,
    Task,
)
from hearth.core.models.operators import OperatorEntry

MachineTask = Literal["doctor", "voice", "mail", "renew", "look", "upgrade", "restart"]


class StoredMaintenance(Protocol):
    """Reads of the directory."""

    async def stored_settings(self) -> StoredSettings | None:
        """Return the settings of the console, or None if none were ever changed."""
        ...

    async def figures(self) -> list[Figures]:
        """Return all stored figures. They are a few hundred rows."""
        ...


class ServerSettings(Protocol):
    """The settings that operators can change in the console."""

    def show(self) -> SettingsShown:
        """Return all of them, without their secrets."""
        ...

    async def change(self, values: Mapping[str, Any]) -> None:
        """Store all values or none, and apply them in every process. None resets a setting.

        Raises `Refused` with the reason for each invalid value.
        """
        ...


class Machine(Protocol):
    """The running server, in the process of its owner."""

    async def state(self) -> MachineState:
        """Return the state. This asks no other server."""
        ...

    async def figures(self, step_s: int) -> tuple[Figures | None, list[Figures]]:
        """Return the figures of now, if all workers answer, and those of the past, by time."""
        ...

    async def run(self, task: MachineTask, address: str) -> list[Finding]:
        """Do some long work. `address` gets the test mail."""
        ...

    async def recover(
        self, asked: RecoveryAsked, entry: OperatorEntry, task: Task
    ) -> list[Finding]:
        """Do a step of a restore or a rollback, which has `entry` in the operator log."""
        ...

    async def new_backup_key(self) -> tuple[str, str]:
        """Return a new private key for backups, and its public key. Neither is stored."""
        ...
