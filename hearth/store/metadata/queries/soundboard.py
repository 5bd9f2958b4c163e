"""Sounds of the soundboard in SQL. Snapshots hold them, so they have no reads of their own."""

from hearth.core.voice.soundboard import Sound
from hearth.store.metadata.tables import Table

SOUNDS = Table(Sound, "sounds", ids=["id"])
