"""Roles in SQL."""

from hearth.core.guilds.roles import Role
from hearth.store.metadata.tables import Table

ROLES = Table(Role, "roles", ids=["id"])
