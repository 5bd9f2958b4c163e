"""The outcome of a repair."""

from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError


class UncertainCopiesError(StorageOpenError):
    """There are copies of missing data, but some of them may have been deleted since."""

    def __init__(self, subject: str, *warnings: str) -> None:
        question = (
            f"There are older copies of {subject}. Hearth can't tell which of them were deleted or"
            " edited since. Run `hearth admin repair` with --keep-uncertain to use them anyway, or"
            " with --drop-uncertain."
        )
        super().__init__(" ".join([question, *warnings]))


class RepairReport(Struct):
    """The results of a repair, in sentences. `is_whole` is False if something is lost."""

    lines: list[str] = []
    is_whole: bool = True
    details: list[str] = []
    """Lines that are too technical for the terminal."""
    lacks_content: bool = False
    """Whether messages or files are lost, which a later repair can still take from a backup."""

    def add_loss(self, line: str) -> None:
        """Add a line about something that is gone."""
        self.lines.append(line)
        self.is_whole = False

    def extend(self, other: "RepairReport") -> None:
        """Add the report of another store."""
        self.lines += other.lines
        self.is_whole &= other.is_whole
        self.details += other.details
        self.lacks_content |= other.lacks_content
