"""Deletions that only the metadata knows of, because they left no tombstone in a gap."""

from msgspec import Struct

from hearth.core.imports.authors import original_author_id
from hearth.core.messages.record import decode_record, verify_checksum
from hearth.core.messages.sweeps import MessageSweep
from hearth.store.messages.tables import message_key


class Deletions(Struct, frozen=True):
    """Deleted messages, purged authors, and each channel's sweeps that have passed over a gap."""

    keys: frozenset[bytes] = frozenset()
    authors: frozenset[int] = frozenset()
    sweeps: dict[int, list[MessageSweep]] = {}
    copied_ids: frozenset[int] = frozenset()
    """Messages with a copy, such as a forward, whose pin would protect them too."""
    may_lack_sweeps: bool = False
    claimers: dict[int, int | None] = {}
    """Each imported author's current claimant, if any. A reversed claim must not come back."""

    def covers(self, key: bytes, stored: bytes, *, is_pinned: bool) -> bool:
        """Return whether a purge or a sweep would have deleted a message, had it been readable."""
        sweeps = self.sweeps.get(message_key.unpack(key)[0], [])
        if not (sweeps or self.authors):
            return False
        message = decode_record(verify_checksum(key, stored))
        if not self.authors.isdisjoint([message.author_id, original_author_id(message)]):
            return True
        if is_pinned or message.id in self.copied_ids:
            sweeps = [sweep for sweep in sweeps if not sweep.keeps_pins]
        return any(sweep.matches(message) for sweep in sweeps)
