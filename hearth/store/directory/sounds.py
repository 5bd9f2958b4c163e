"""Sounds of the soundboard in SQL. Snapshots hold them, so they have no reads of their own."""

from hearth.core.models.sounds import Sound
from hearth.store.directory.tables import Table

SOUNDS = Table(Sound, "sounds", ids=["id"])
