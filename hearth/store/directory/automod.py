"""Automod rules in SQL."""

from hearth.core.models.automod import AutomodRule
from hearth.store.directory.tables import Table

AUTOMOD_RULES = Table(AutomodRule, "automod_rules", ids=["id"])
