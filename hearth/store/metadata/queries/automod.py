"""SQL storage for automod rules."""

from hearth.core.moderation.automod.models import AutomodRule
from hearth.store.metadata.tables import Table

AUTOMOD_RULES = Table(AutomodRule, "automod_rules", ids=["id"])
