"""Per-process state for messages."""

import asyncio
from collections import defaultdict
from collections.abc import Callable
from weakref import WeakValueDictionary

from hearth.core.messages.erasure.ports import Compactor
from hearth.core.messages.gifs.ports import GifProxy, GifSearch
from hearth.core.messages.models import Message
from hearth.runtime.aggregate import Aggregate


class MessageState:
    """Locks around the message log, and optional services that enrich messages."""

    def __init__(self) -> None:
        self.compactor: Compactor | None = None
        self.undo_locks: WeakValueDictionary[int, asyncio.Lock] = WeakValueDictionary()
        """Per guild: held while messages move between the log and their retained copies."""
        self.consumer_locks = defaultdict[str, asyncio.Lock](asyncio.Lock)
        """Per journal consumer: held during each step."""
        self.preview_links: Callable[[Aggregate, Message], None] = lambda aggregate, message: None
        """Add link previews to a message in the background, unless the operator turned them off."""
        self.gif_search: GifSearch | None = None
        self.gif_proxy: GifProxy | None = None
