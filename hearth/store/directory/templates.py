"""Templates of guilds in SQL."""

from hearth.core.models.templates import Template
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table

TEMPLATES = Table(Template, "templates", ["code"])


class TemplateQueries(Queries):
    """Reads of templates."""

    async def template(self, code: str) -> Template | None:
        return await self._one(TEMPLATES, "code = ?", code)

    async def template_of(self, guild_id: int) -> Template | None:
        return await self._one(TEMPLATES, "guild_id = ?", guild_id)
