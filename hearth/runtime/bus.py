"""The in-process commit bus."""

from collections.abc import Callable

from hearth.core.commits import Commit


class MemoryBus:
    """Delivers each commit to every subscriber synchronously."""

    def __init__(self) -> None:
        self._subscribers: list[Callable[[Commit], None]] = []

    def subscribe(self, receive: Callable[[Commit], None]) -> None:
        """Call `receive` with every commit from now on."""
        self._subscribers.append(receive)

    def publish(self, commit: Commit) -> None:
        """Deliver `commit` to all subscribers."""
        for receive in self._subscribers:
            receive(commit)
