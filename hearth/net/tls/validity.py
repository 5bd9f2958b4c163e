"""Compares a certificate's validity period with a clock that may be wrong."""

from datetime import UTC, date, datetime
from typing import TYPE_CHECKING, NamedTuple, Self

from hearth.core.moderation.retention.models import MIN_WALL_MS

if TYPE_CHECKING:
    from cryptography.x509 import Certificate

MIN_WALL = MIN_WALL_MS / 1000
"""A clock before this Unix time has not been set, and says nothing about a certificate."""

MAX_WARNING_S, WARNING_FRACTION = 14 * 86_400, 0.25
"""A certificate expires soon in this last fraction of its lifetime, up to the maximum."""

CLOCK_TOLERANCE_S = 600.0
"""Not every issuer backdates, so a new certificate may begin this much ahead of the clock."""


class Validity(NamedTuple):
    """The period in which a certificate is valid, in Unix time."""

    begin: float
    end: float

    @classmethod
    def of(cls, certificate: "Certificate") -> Self:
        """Return the validity period of a certificate."""
        begin = certificate.not_valid_before_utc.timestamp()
        return cls(begin, certificate.not_valid_after_utc.timestamp())

    @property
    def lifetime_s(self) -> float:
        """The length of the period."""
        return self.end - self.begin

    def is_postdated(self, wall: float) -> bool:
        """Return whether the period has not begun, although the clock is set."""
        return MIN_WALL <= wall < self.begin - CLOCK_TOLERANCE_S

    def excludes(self, wall: float) -> bool:
        """Return whether the period has ended or is postdated."""
        return wall >= self.end or self.is_postdated(wall)

    def ends_soon(self, wall: float) -> bool:
        """Return whether the period has ended or is about to."""
        return self.end - wall < min(MAX_WARNING_S, self.lifetime_s * WARNING_FRACTION)

    def describe_problem(self, wall: float, subject: str = "The certificate") -> str | None:
        """Return a warning if the period is postdated, has ended or ends soon."""
        if self.is_postdated(wall):
            return f"{subject} is not valid until {_to_date(self.begin)}, or the clock is behind."
        if not self.ends_soon(wall):
            return None
        verb = "expires" if self.end > wall else "expired"
        return f"{subject} {verb} on {_to_date(self.end)}."


def _to_date(wall: float) -> date:
    return datetime.fromtimestamp(wall, UTC).date()
