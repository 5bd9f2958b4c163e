"""Whether new messages still have to be searched for mentions."""

import asyncio


class MentionState:
    """`is_dirty` is set by each write to the message log.

    All who count mentions take the `lock`.
    """

    def __init__(self) -> None:
        self.is_dirty = False
        self.lock = asyncio.Lock()
