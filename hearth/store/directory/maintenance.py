"""The settings and the figures of the console, in SQL."""

from hearth.core.models.maintenance import Figures, StoredSettings
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table

STORED_SETTINGS = Table(StoredSettings, "stored_settings")
FIGURES = Table(Figures, "figures", ["step_s", "slot"])


class MaintenanceQueries(Queries):
    """Reads of the settings and figures."""

    async def stored_settings(self) -> StoredSettings | None:
        return await self._one(STORED_SETTINGS, "id = ?", 1)

    async def figures(self) -> list[Figures]:
        return await self._many(FIGURES, "ORDER BY step_s, slot")
