"""How a disk is divided between messages and files."""

MARGIN_BYTES = 1 << 30
"""Free space above the reserve below which a disk is nearly full."""

MARGIN_FRACTION = 0.05
"""The margin for small disks, as a fraction of their size."""

USER_FRACTION = 0.25
"""The share of a disk that one person's files may take by default."""


def low_space_threshold(total_bytes: int, reserve_bytes: int) -> int:
    """Return the free space below which a disk of this size is nearly full.

    Files stop there, so that the rest is left for messages.
    """
    return reserve_bytes + min(MARGIN_BYTES, int(total_bytes * MARGIN_FRACTION))
