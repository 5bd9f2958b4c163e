"""Per-process state for the operator's console."""

from hearth.core.operator.maintenance import MaintenanceTask
from hearth.core.operator.ports import Maintenance, ServerSettings


class OperatorState:
    """Server maintenance, as the console controls it."""

    def __init__(self) -> None:
        self.settings: ServerSettings | None = None
        self.machine: Maintenance | None = None
        self.tasks: dict[str, MaintenanceTask] = {}
        """The last run of each task that operators have started, by name."""
