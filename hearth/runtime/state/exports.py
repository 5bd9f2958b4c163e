"""Per-process state for data exports."""

import asyncio

from hearth.core.operator.exports import ExportProgress
from hearth.core.operator.ports import ExportFileStore


class ExportState:
    """The exports in progress, and the store for finished ones."""

    def __init__(self) -> None:
        self.bucket: ExportFileStore | None = None
        """Finished data exports, if they are in a bucket."""
        self.lock = asyncio.Lock()
        """Held while a data export is written or deleted."""
        self.progress: dict[int, ExportProgress] = {}
        """Progress of the running guild export, by its ID."""
        self.console_ids: dict[int, int] = {}
        """The ID of the console's last export, by guild. A restart deletes these files."""
