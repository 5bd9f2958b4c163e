"""Caches applications, so bot calls and interactions don't query SQL for them."""

from functools import partial

from hearth.core.bots.request_log import RequestLogEntry
from hearth.core.caches import BoundedDict
from hearth.core.commits import Commit
from hearth.core.users.models import Application
from hearth.runtime.caches.fresh_reads import FreshReads
from hearth.runtime.metadata import MetadataStore

MAX_ENTRIES = 20_000
"""The least recently found application is evicted, so running calls can still `get` theirs."""


class ApplicationCache:
    """A cache of applications by ID. Commits keep it up to date."""

    def __init__(self, metadata: MetadataStore) -> None:
        self._metadata = metadata
        self._loaded = BoundedDict[int, Application](MAX_ENTRIES)
        self._stale: set[int] = set()
        """Applications that `find` must read again. Running calls can still `get` them."""
        self._reads = FreshReads()
        self.pending_log_entries: dict[int, tuple[RequestLogEntry, ...]] = {}
        """Unflushed request log entries, by application."""

    def get(self, application_id: int) -> Application | None:
        """Return a cached application, unless it has since been deleted."""
        return self._loaded.get(application_id)

    async def find(self, application_id: int) -> Application | None:
        """Return the application with an ID, or None. A bot has the ID of its application."""
        application = self._loaded.get(application_id)
        if application is None or application_id in self._stale:
            query = partial(self._metadata.get_application, application_id)
            application = await self._reads.read(application_id, query)
            self._stale.discard(application_id)
            if application is None:
                self._loaded.pop(application_id, None)
                return None
        self._loaded[application_id] = application
        return application

    def apply_commit(self, commit: Commit) -> None:
        """Update the cache from a commit."""
        for entity in commit.delete:
            if isinstance(entity, Application):
                self._loaded.pop(entity.id, None)
                self._reads.invalidate(entity.id)
        for entity in commit.save:
            if isinstance(entity, Application):
                self._reads.invalidate(entity.id)
                if commit.aggregate_id:
                    self._loaded[entity.id] = entity
                elif entity.id in self._loaded:  # A broadcast can be older than a local change.
                    self._stale.add(entity.id)

    def clear(self) -> None:
        """Invalidate the cache, because a commit may have been missed."""
        self._stale = {*self._loaded}
        self._reads.invalidate_all()
