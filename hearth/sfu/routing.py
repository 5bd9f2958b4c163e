"""Keeps the cached receiver lists of tracks in step with the state that they are built from."""

from typing import TYPE_CHECKING, Generic, Protocol, TypeVar

T = TypeVar("T")


class Routed(Protocol):
    """A peer or a connection in a room."""

    def reroute(self) -> None:
        """Invalidate the receiver lists and slot assignments of the room."""
        ...


class RoutingInput(Generic[T]):
    """An attribute that decides who receives packets. Changing its value reroutes the room."""

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __set__(self, instance: Routed, value: T) -> None:
        previous = instance.__dict__.get(self._name, value)
        instance.__dict__[self._name] = value
        if value != previous:
            instance.reroute()

    if TYPE_CHECKING:
        # Without __get__, reads go straight to the instance's dictionary. Each packet does several.
        def __get__(self, instance: Routed, owner: type) -> T: ...
