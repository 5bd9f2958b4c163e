"""The outcome of a repair."""

from msgspec import Struct


class RepairReport(Struct):
    """The results of a repair, in sentences. `is_whole` is False if something is lost."""

    lines: list[str] = []
    is_whole: bool = True

    def add_loss(self, line: str) -> None:
        """Add a line about something that is gone."""
        self.lines.append(line)
        self.is_whole = False

    def extend(self, other: "RepairReport") -> None:
        """Add the report of another store."""
        self.lines += other.lines
        self.is_whole &= other.is_whole
