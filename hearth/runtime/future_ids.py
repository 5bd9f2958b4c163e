"""Lets IDs return to the clock at startup, if no message keeps them ahead of it."""

import logging
from collections.abc import Sequence

from hearth.core.batches import batched
from hearth.core.ids import created_ms, first_id
from hearth.core.messages.log import MessageLog
from hearth.runtime.maintenance import BATCH_SIZE
from hearth.runtime.metadata import MetadataStore

logger = logging.getLogger(__name__)

TOLERANCE_MS = 3_600_000
"""How far IDs may be ahead of the clock, for example after it was set back."""


async def starting_id(metadata: MetadataStore, log: MessageLog, wall_ms: int) -> int:
    """Return the lower bound for new IDs at startup. `log` must have all partitions open."""
    greatest = max(await metadata.greatest_id(), log.max_id())
    limit = first_id(wall_ms + TOLERANCE_MS)
    if greatest <= limit or await _affected_channels(log, await log.channels(), limit):
        return greatest
    # No future-dated messages remain. Users who read one must still see new messages as unread.
    now = first_id(wall_ms)
    await metadata.cap_read_states(now)
    logger.warning(
        "IDs follow the clock again; they were ahead by %d s", _ahead_s(greatest, wall_ms)
    )
    return now


async def _affected_channels(
    log: MessageLog, channel_ids: Sequence[int], limit: int
) -> dict[int, int]:
    """Return the newest message of each channel that has one above `limit`."""
    newest: dict[int, int] = {}
    for batch in batched(channel_ids, BATCH_SIZE):
        await log.load_heads(batch)
        newest |= {each: id for each in batch if (id := log.last_id(each) or 0) > limit}
    return newest


def _ahead_s(id: int, wall_ms: int) -> int:
    return (created_ms(id) - wall_ms) // 1000
