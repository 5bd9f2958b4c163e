"""Doctor checks for the system clock."""

import ctypes

from hearth.commands.doctor.findings import Finding

_TIME_ERROR = 5
"""The return value of adjtimex(2) if the clock is not synchronized."""


def check_clock(newest_ms: int | None, now_ms: int, synchronized: bool | None) -> list[Finding]:
    """Check the clock against the stored data. No other machine is asked."""
    if newest_ms is not None and newest_ms > now_ms + 1000:
        late = (newest_ms - now_ms) / 1000
        return [
            Finding(
                "clock",
                "trouble",
                f"The clock is {late:.0f} s behind the newest stored message or object.",
                "Synchronize the clock: timedatectl set-ntp true.",
            )
        ]
    if synchronized is False:
        return [
            Finding(
                "clock",
                "warning",
                "The system clock is not synchronized.",
                "Certificates and authenticator codes need an accurate clock. Run `timedatectl"
                " set-ntp true`.",
            )
        ]
    text = (
        "The system clock is synchronized."
        if synchronized
        else "The clock matches the stored data."
    )
    return [Finding("clock", "ok", text)]


def is_clock_synchronized() -> bool | None:
    """Return whether the system synchronises its clock, or None if it does not say."""
    try:
        state = ctypes.CDLL(None, use_errno=True).adjtimex(ctypes.create_string_buffer(512))
    except (AttributeError, OSError):
        return None
    return None if state < 0 else state != _TIME_ERROR
