"""Applications in memory, so that calls of bots and interactions read no SQL for them."""

from hearth.core.commits import Commit
from hearth.core.models.request_log import Refusal
from hearth.core.models.users import Application
from hearth.core.ports.directory import Directory


class Applications:
    """A cache of applications by ID. Commits keep it up to date."""

    def __init__(self, directory: Directory) -> None:
        self._directory = directory
        self._loaded: dict[int, Application] = {}
        self._changes = 0
        self.refusals: dict[int, tuple[Refusal, ...]] = {}
        """Entries for the request logs that this process has not stored yet, by application."""

    def get(self, application_id: int) -> Application | None:
        """Return an application that was found before, unless it was deleted since."""
        return self._loaded.get(application_id)

    async def find(self, application_id: int) -> Application | None:
        """Return the application with an ID, or None. A bot has the ID of its application."""
        while (found := self._loaded.get(application_id)) is None:
            changes = self._changes
            found = await self._directory.application(application_id)
            if self._changes == changes:  # Otherwise the row can be out of date already.
                if found is not None:
                    self._loaded[application_id] = found
                break
        return found

    def learn(self, commit: Commit) -> None:
        """Keep the applications that a commit saves, and forget those that it deletes."""
        for noun in commit.delete:
            if isinstance(noun, Application):
                self._loaded.pop(noun.id, None)
                self._changes += 1
        for noun in commit.save:
            if isinstance(noun, Application):
                self._loaded[noun.id] = noun
                self._changes += 1

    def clear(self) -> None:
        """Forget all applications, because a commit may have been missed."""
        self._loaded.clear()
        self._changes += 1
