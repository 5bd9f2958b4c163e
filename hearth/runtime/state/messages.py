"""Per-process state for messages."""

import asyncio
from collections import defaultdict
from collections.abc import Callable
from weakref import WeakValueDictionary

from hearth.core.messages.erasure.ports import Compactor
from hearth.core.messages.gifs.ports import GifProxy, GifSearch
from hearth.core.messages.models import Message
from hearth.core.moderation.retention.models import RetentionRule
from hearth.runtime.aggregate import Aggregate


class MessageState:
    """Locks around the message log, and optional services that enrich messages."""

    def __init__(self) -> None:
        self.compactor: Compactor | None = None
        self.undo_locks: WeakValueDictionary[int, asyncio.Lock] = WeakValueDictionary()
        """Per guild: held while messages move between the log and their retained copies."""
        self.unchanged_keys = set[tuple[int, int]]()
        """The channel and message IDs that a move is reading. A log entry removes its key."""
        self.starting_encryption = set[int]()
        """The DMs whose first roster is being stored. They accept no message meanwhile."""
        self.delivery_locks = WeakValueDictionary[tuple[int, int], asyncio.Lock]()
        """Per webhook and source message: held while a crosspost is delivered."""
        self.consumer_locks = defaultdict[str, asyncio.Lock](asyncio.Lock)
        """Per journal consumer: held during each step."""
        self.known_cursors = defaultdict[str, dict[int, int]](dict)
        """Per journal consumer: a lower bound of its cursor in each journal."""
        self.trim_marks: dict[int, tuple[int, float]] = {}
        """Per journal: a fully consumed row, and when that was seen (infinity once trimmed)."""
        self.sitemap_cursors: dict[int, tuple[float, list[int]]] = {}
        """Per public announcement channel: when its cursors expire, and the cursors."""
        self.retention_seen_at: dict[RetentionRule, float] = {}
        """The rules as this process last advanced them, and when."""
        self.retention_edited, self.expiry_changed = asyncio.Event(), asyncio.Event()
        """These wake the jobs that warn guild owners and operators."""
        self.retention_alert_causes: object = None
        """The state for which the operators' retention alert was last computed."""
        self.preview_links: Callable[[Aggregate, Message], None] = lambda aggregate, message: None
        """Add link previews to a message in the background, unless the operator turned them off."""
        self.limits_changed = asyncio.Event()
        self.gif_search: GifSearch | None = None
        self.gif_proxy: GifProxy | None = None
