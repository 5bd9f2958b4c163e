"""IDs from the future, which a clock that was ahead leaves behind.

An ID contains its time, and each new ID must be greater than the last one. After the clock was
ahead, new messages therefore keep the wrong time until the clock has caught up. Once the messages
from the future are deleted, the next start lets new IDs follow the clock again.
"""

import logging

from hearth.core.ids import created_ms, first_id
from hearth.core.messages.log import MessageLog
from hearth.core.messages.record import decode_record
from hearth.core.ports.metadata import MetadataStore
from hearth.core.serialization import timestamp
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

TOLERANCE_MS = 3_600_000
"""IDs may be ahead of the clock by this time, for example after a clock was set back."""


async def starting_id(metadata: MetadataStore, log: MessageLog, wall_ms: int) -> int:
    """Return the ID above which a starting server makes new ones."""
    greatest = max(await metadata.greatest_id(), log.max_id())
    limit = first_id(wall_ms + TOLERANCE_MS)
    if greatest <= limit or await _affected_channels(log, limit):
        return greatest
    # No message is from the future any more. People who have read one must see new ones as unread.
    now = first_id(wall_ms)
    await metadata.cap_read_states(now)
    logger.warning(
        "IDs follow the clock again; they were ahead by %d s", _ahead_s(greatest, wall_ms)
    )
    return now


async def find_problems(runtime: Runtime) -> list[str]:
    """Name the channels with messages from the future. Return nothing if all is well."""
    limit = first_id(runtime.wall_ms() + TOLERANCE_MS)
    last = runtime.ids.last
    if last <= limit:
        return []
    summary = (
        f"New messages have the time {timestamp(created_ms(last))}, because the clock was ahead."
    )
    channels = await _affected_channels(runtime.log, limit)
    if not channels:
        return [f"{summary} Restart the server to end this."]
    problems = [summary]
    for channel_id, newest in channels.items():
        page = await runtime.log.page(channel_id, 1, after=limit)
        oldest = decode_record(page[0]).id if page else newest
        problems.append(f"Channel {channel_id} has messages from the future: {oldest} to {newest}.")
    return problems


def log_if_ahead(runtime: Runtime) -> None:
    """Log an error if IDs are from the future."""
    ahead_s = _ahead_s(runtime.ids.last, runtime.wall_ms())
    if ahead_s * 1000 > TOLERANCE_MS:
        logger.error("IDs are ahead of the clock by %d s; see `hearth admin check`", ahead_s)


async def _affected_channels(log: MessageLog, limit: int) -> dict[int, int]:
    """Return the newest message of each channel that has one above `limit`."""
    newest = {channel_id: log.last_id(channel_id) or 0 for channel_id in await log.channels()}
    return {channel_id: id for channel_id, id in newest.items() if id > limit}


def _ahead_s(id: int, wall_ms: int) -> int:
    return (created_ms(id) - wall_ms) // 1000
