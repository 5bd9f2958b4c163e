"""The effect of each log entry on a channel, for logs that apply entries in memory."""

from msgspec import Struct

from hearth.core.messages.log import (
    ADDITIONS,
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    LogEntry,
)


class Tally(Struct, frozen=True, array_like=True, gc=False):
    """The number of marks of one name on a message. `order` ranks it within its family."""

    name: bytes
    count: int
    order: int
    label: bytes = b""


class MessageState(Struct):
    """A message with its marks."""

    record: bytes
    tallies: dict[bytes, Tally] = {}
    marks: dict[tuple[bytes, int], int] = {}
    """The time of each mark, by name and user."""

    def sorted_tallies(self) -> tuple[Tally, ...]:
        """Return the tallies in the order of their first use."""
        return tuple(sorted(self.tallies.values(), key=lambda tally: (tally.order, tally.name)))


class ChannelState(Struct):
    """A channel's pins, and at least those messages and marks that the next entries name."""

    messages: dict[int, MessageState] = {}
    pins: list[tuple[int, int]] = []
    """(epoch milliseconds, message ID), newest first. Changes replace the list."""

    def apply(self, entry: LogEntry) -> Exception | None:
        """Apply an entry. Return why it cannot be applied, or None."""
        message = self.messages.get(entry.id)
        if entry.kind in ADDITIONS:
            if message is not None:
                return EntryExistsError()
            self.messages[entry.id] = MessageState(entry.value or b"")
            return None
        if message is None:
            return EntryNotFoundError()
        error = None
        match entry.kind:
            case EntryKind.UPDATE:
                message.record = entry.value or b""
            case EntryKind.DELETE:
                del self.messages[entry.id]
                self._unpin(entry.id)
            case EntryKind.MARK:
                error = _mark(message, entry)
            case EntryKind.UNMARK:
                error = _unmark(message, entry)
            case EntryKind.CLEAR:
                error = _clear(message, entry.name)
            case EntryKind.PIN:
                error = self._pin(entry)
            case _:
                error = None if self._unpin(entry.id) else EntryNotFoundError()
        return error

    def _pin(self, entry: LogEntry) -> Exception | None:
        if any(id == entry.id for _, id in self.pins):
            return EntryExistsError()
        if entry.limit is not None and len(self.pins) >= entry.limit:
            return EntryLimitError()
        self.pins = sorted([*self.pins, (entry.pin_time_ms(self.pins), entry.id)], reverse=True)
        return None

    def _unpin(self, id: int) -> bool:
        before, self.pins = self.pins, [pin for pin in self.pins if pin[1] != id]
        return len(self.pins) < len(before)


def replaces_record(entry: LogEntry) -> bool:
    """Return whether an entry changes what `get` returns. Raises ValueError if it is malformed."""
    has_value = entry.value is not None
    if has_value != (entry.kind in ADDITIONS or entry.kind is EntryKind.UPDATE):
        raise ValueError("additions and updates need a value; any other entry has no value")
    return has_value or entry.kind is EntryKind.DELETE


def _mark(message: MessageState, entry: LogEntry) -> Exception | None:
    name = entry.name
    if (name, entry.user_id) in message.marks:
        return EntryExistsError()
    tally = message.tallies.get(name)
    if tally is None:
        family = [other.order for other in message.tallies.values() if other.name[0] == name[0]]
        if entry.limit is not None and len(family) >= entry.limit:
            return EntryLimitError()
        tally = Tally(name, 0, max(family, default=0) + 1, entry.label)
    message.tallies[name] = Tally(name, tally.count + 1, tally.order, tally.label)
    message.marks[name, entry.user_id] = entry.at_ms
    return None


def _unmark(message: MessageState, entry: LogEntry) -> Exception | None:
    if message.marks.pop((entry.name, entry.user_id), None) is None:
        return EntryNotFoundError()
    tally = message.tallies.pop(entry.name)
    if tally.count > 1:
        message.tallies[tally.name] = Tally(tally.name, tally.count - 1, tally.order, tally.label)
    return None


def _clear(message: MessageState, name: bytes) -> Exception | None:
    cleared = {other for other in message.tallies if name in (other, other[:1])}
    for other in cleared:
        del message.tallies[other]
    message.marks = {key: at_ms for key, at_ms in message.marks.items() if key[0] not in cleared}
    return None if cleared else EntryNotFoundError()
