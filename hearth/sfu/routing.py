"""Keeps the cached receiver lists of tracks in step with the state that they are built from."""

from typing import Any, Protocol


class Routable(Protocol):
    """A peer or a connection in a room."""

    def reroute(self) -> None:
        """Invalidate the receiver lists and slot assignments of the room."""
        ...


class RoutingInput:
    """An attribute that decides who receives packets. Changing its value reroutes the room.

    It has no `__get__`, so the reads for each packet go straight to the instance's dictionary.
    """

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __set__(self, instance: Routable, value: object) -> None:
        previous = instance.__dict__.get(self._name, value)
        instance.__dict__[self._name] = value
        if value != previous:
            instance.reroute()


def routing_input() -> Any:
    """Declare a `RoutingInput`. The attribute keeps its annotated type."""
    return RoutingInput()
