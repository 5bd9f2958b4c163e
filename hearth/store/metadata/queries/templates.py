"""Templates of guilds in SQL."""

from hearth.core.community.templates import Template
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries
from hearth.store.metadata.tables import Table

TEMPLATES = Table(Template, "templates", ["code"])


class TemplateQueries(BaseQueries):
    """Queries for templates."""

    async def template(self, code: str) -> Template | None:
        """Return a template by its code."""
        return await self._one(TEMPLATES, f"code = ? AND {IN_LIVE_GUILD}", code)

    async def guild_template(self, guild_id: int) -> Template | None:
        """Return a guild's template."""
        return await self._one(TEMPLATES, "guild_id = ?", guild_id)
