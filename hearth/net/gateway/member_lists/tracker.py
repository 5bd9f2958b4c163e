"""Tracks one guild's subscriptions to member lists, presences and typing.

Changes accumulate until `flush` returns them together, and `subscriptions.py` decides how often
that happens. Each flush rechecks what a session can see.
"""

from collections.abc import Collection, Iterable, Iterator
from typing import Any, Protocol

import msgspec
from msgspec import UNSET, Raw, Struct

from hearth.core.commits import Commit
from hearth.core.guilds.member_lists import visibility_key
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.users.events import friend_presence
from hearth.core.users.presence import presence_object
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD, GuildSubscription
from hearth.core.visibility import VisibilityIndex, visible_channels
from hearth.net.gateway.member_lists.rows import (
    GroupOrder,
    ListRow,
    MemberSortKey,
    RowRenderer,
    Window,
    diff_ops,
    merge_windows,
    order_signature,
    subtract_windows,
    sync_ops,
)
from hearth.net.gateway.member_lists.sorting import (
    GuildAggregate,
    SortedLists,
    Steps,
    TrackedList,
    Windows,
    run_steps,
    sort_lists,
)

MAX_LISTS = 100
"""Maximum member lists of one guild that are kept. Additional channels have no list."""

LIST_UPDATE = "GUILD_MEMBER_LIST_UPDATE"

_encode = msgspec.json.Encoder().encode


class ListSubscriber(Protocol):
    """The part of a session that is needed here."""

    @property
    def user_id(self) -> int: ...

    @property
    def batches_presences(self) -> bool: ...

    def __hash__(self) -> int: ...


class ListUpdate(Struct):
    """One event, and the sessions that get it."""

    to: Iterable[Any]
    name: str
    d: Any


class SubscriptionState(Struct):
    """One session's subscription to the guild."""

    channels: dict[int, Windows] = {}
    members: frozenset[int] = frozenset()
    typing: bool = False

    @property
    def ranges(self) -> int:
        """The number of ranges."""
        return sum(map(len, self.channels.values()))

    def updated(self, request: GuildSubscription) -> "SubscriptionState":
        """Return the subscription with a client's update applied."""
        channels, members, typing = self.channels, self.members, self.typing
        if request.channels is not UNSET:
            channels = {
                channel_id: tuple((window.start, window.end) for window in ranges)
                for channel_id, ranges in request.channels.items()
                if ranges
            }
        if request.members is not UNSET:
            members = frozenset(request.members)
        return SubscriptionState(
            channels, members, typing if request.typing is UNSET else request.typing
        )

    def __bool__(self) -> bool:
        return bool(self.channels or self.members or self.typing)


class MemberListTracker:
    """All subscriptions to one guild. Discard it when the last one ends."""

    __slots__ = (
        "_access_changed",
        "_dirty",
        "_is_sorting",
        "_keys",
        "_new_members",
        "_order",
        "_prepared",
        "_presence_changes",
        "_resend",
        "_signature",
        "guild_id",
        "lists",
        "members",
        "subscriptions",
        "typing",
    )

    def __init__(self, guild_id: int) -> None:
        self.guild_id = guild_id
        self.subscriptions: dict[Any, SubscriptionState] = {}
        self.lists: dict[str, TrackedList] = {}
        self.members: dict[int, dict[Any, None]] = {}
        """Presence subscribers, by member ID."""
        self.typing: dict[Any, None] = {}
        """Typing subscribers."""
        self._keys: dict[int, MemberSortKey] = {}
        self._order: GroupOrder
        self._prepared: SortedLists | None = None
        """Lists sorted in advance for the next flush."""
        self._is_sorting = False
        self._signature: Any = None
        self._access_changed = False
        """Whether sessions may have lost or gained lists."""
        self._resend: dict[Any, None] = {}
        self._new_members: list[tuple[Any, frozenset[int]]] = []
        self._dirty: dict[int, None] = {}
        self._presence_changes: dict[int, None] = {}

    @property
    def has_changes(self) -> bool:
        """Whether `flush` has something to do."""
        return bool(
            self._access_changed or self._dirty or self._presence_changes or self._new_members
        )

    @property
    def has_presence_changes(self) -> bool:
        """Whether `flush` may send presences."""
        return bool(self._presence_changes or self._new_members)

    def subscribe(
        self,
        subscriber: ListSubscriber,
        subscription: SubscriptionState,
        *,
        resend: bool = False,
        is_current: bool = False,
    ) -> None:
        """Replace a session's subscription.

        `resend` sends its lists again. If it `is_current`, it has its members' presences already.
        """
        old = self.subscriptions.get(subscriber, SubscriptionState())
        self._unindex(subscriber, old)
        if not subscription:
            self.unsubscribe(subscriber)
            return
        self.subscriptions[subscriber] = subscription
        for user_id in subscription.members:
            self.members.setdefault(user_id, {})[subscriber] = None
        if subscription.typing:
            self.typing[subscriber] = None
        if subscription.members - old.members and not is_current:
            self._new_members.append((subscriber, subscription.members - old.members))
        if resend and subscription.channels:
            self._resend[subscriber] = None
        self._access_changed = True

    def unsubscribe(self, subscriber: ListSubscriber) -> None:
        """Remove a session's subscription."""
        subscription = self.subscriptions.pop(subscriber, None)
        if subscription is not None:
            self._unindex(subscriber, subscription)
        for tracked in self.lists.values():
            tracked.subscribers.pop(subscriber, None)
        self._resend.pop(subscriber, None)
        self._new_members = [fresh for fresh in self._new_members if fresh[0] is not subscriber]
        self._access_changed = True

    def _unindex(self, subscriber: ListSubscriber, subscription: SubscriptionState) -> None:
        self.typing.pop(subscriber, None)
        for user_id in subscription.members:
            followers = self.members.get(user_id)
            if followers is not None:
                followers.pop(subscriber, None)
                if not followers:
                    del self.members[user_id]

    def invalidate_access(self) -> None:
        """Record that a session may see other channels, or has a connection again."""
        self._access_changed = True

    def apply_commit(self, commit: Commit, users: Collection[int]) -> None:
        """Record a commit of the guild. `users` are those with sessions in this process."""
        for entity in (*commit.save, *commit.delete):
            if isinstance(entity, Member) and entity.user_id in users:
                self._access_changed = True
            if (self.lists or self._is_sorting) and isinstance(entity, Member):
                self._dirty[entity.user_id] = None
        if commit.changes_visibility:
            self._access_changed = True

    def mark_user_changed(self, user_id: int) -> None:
        """Record that a member's account changed."""
        if self.lists or self._is_sorting:
            self._dirty[user_id] = None

    def apply_presence(self, user_id: int, *, quiet: bool = False) -> None:
        """Record that a member's presence has changed. If `quiet`, only the lists show it."""
        self.mark_user_changed(user_id)
        if (self.lists or self.members) and not quiet:
            self._presence_changes[user_id] = None

    # Flushing

    def discard_lists(self) -> list[Any]:
        """Keep only the subscriptions, in place of a flush. Return who asked for lists again."""
        resend = [*self._resend]
        self.lists, self._keys, self._prepared = {}, {}, None
        self._clear_changes()
        return resend

    def prepare(self, guild: GuildAggregate) -> Iterator[None]:
        """Sort incrementally for the next `flush`, which must follow the last step immediately.

        `flush` applies the changes that happen between steps.
        """
        snapshot, visibility = guild.snapshot, guild.visibility
        assert snapshot is not None
        assert visibility is not None
        rebuild = order_signature(snapshot) != self._signature
        if not self._access_changed and not rebuild:
            return
        missing = self._missing(self._requested_lists(snapshot, visibility), rebuild=rebuild)
        if missing:
            self._is_sorting = True
            try:
                self._prepared = yield from self._sort_lists(guild, missing, rebuild=rebuild)
            finally:
                self._is_sorting = False

    def flush(self, guild: GuildAggregate, detached: Collection[Any]) -> list[ListUpdate]:
        """Return the pending events in order. `detached` sessions get theirs when they resume.

        The aggregate must have a snapshot.
        """
        snapshot, visibility = guild.snapshot, guild.visibility
        assert snapshot is not None
        assert visibility is not None
        now = order_signature(snapshot)
        rebuild, self._signature = now != self._signature, now
        requested: RequestedLists | None = None
        if self._access_changed or rebuild:
            requested = self._requested_lists(snapshot, visibility)
            self._drop(requested)
        for tracked in self.lists.values():
            for subscriber in tracked.subscribers:
                if subscriber in detached:
                    tracked.subscribers[subscriber] = ()
        before = {key: _sent_rows(tracked) for key, tracked in self.lists.items()}
        result, self._prepared = self._prepared, None
        fresh: list[TrackedList] = []
        if requested is not None and (missing := self._missing(requested, rebuild=rebuild)):
            if (
                result is None
                or result.signature != self._signature
                or missing.keys() - result.lists
            ):
                result = run_steps(self._sort_lists(guild, missing, rebuild=rebuild))
            assert result is not None
            fresh = self._install(result, requested)
        moved = self._move(guild, snapshot, visibility) if self.lists else {}
        for tracked in fresh:
            tracked.header = self._header(snapshot, tracked)
        items: dict[int, Raw] = {}
        listeners: dict[int, dict[Any, None]] = {}
        updates: list[ListUpdate] = []
        for key, sent in before.items():
            tracked = self.lists[key]
            item = _row_renderer(guild, snapshot, tracked, items)
            updates += self._diff_list(
                snapshot, tracked, sent, None if rebuild else moved[key], item
            )
            self._collect_presence_subscribers(snapshot, visibility, tracked, sent, listeners)
        if requested is not None:
            updates += self._sync_new_ranges(guild, snapshot, requested, detached, items)
        updates += self._presences(snapshot, listeners)
        self._clear_changes()
        return updates

    def _clear_changes(self) -> None:
        self._access_changed = False
        self._resend.clear()
        self._dirty.clear()
        self._presence_changes.clear()
        self._new_members.clear()

    def _requested_lists(self, snapshot: Snapshot, visibility: VisibilityIndex) -> "RequestedLists":
        """Return the lists that each session wants and can see."""
        requested = RequestedLists({}, {})
        keys: dict[int, str] = {}
        for subscriber, subscription in self.subscriptions.items():
            member = snapshot.members.get(subscriber.user_id)
            if member is None or not subscription.channels:
                continue
            visible = visible_channels(visibility, member.roles, member.user_id)
            lists: dict[str, list[Window]] = {}
            for channel_id, windows in subscription.channels.items():
                if visible & visibility.bit(channel_id):
                    key = keys.get(channel_id)
                    if key is None:
                        key = visibility_key(snapshot.channels[channel_id].overwrites)
                        keys[channel_id] = key
                        requested.channels[key] = channel_id
                    lists.setdefault(key, []).extend(windows)
            requested.lists[subscriber] = lists
        return requested

    def _drop(self, requested: "RequestedLists") -> None:
        """Remove sessions from lists that they no longer follow or see, and unused lists."""
        for key, tracked in list(self.lists.items()):
            channel_id = requested.channels.get(key)
            if channel_id is None:
                del self.lists[key]
                continue
            tracked.channel_id = channel_id
            for subscriber in list(tracked.subscribers):
                if key not in requested.lists.get(subscriber, ()):
                    del tracked.subscribers[subscriber]
        if not self.lists:
            self._keys = {}

    def _missing(self, requested: "RequestedLists", *, rebuild: bool) -> dict[str, int]:
        """Return the lists to build, with one channel each. `rebuild` includes existing lists."""
        existing = [key for key in self.lists if key in requested.channels]
        fresh = [key for key in requested.channels if key not in self.lists]
        fresh = fresh[: max(0, MAX_LISTS - len(existing))]
        return {key: requested.channels[key] for key in ([*existing, *fresh] if rebuild else fresh)}

    def _sort_lists(
        self, guild: GuildAggregate, missing: dict[str, int], *, rebuild: bool
    ) -> Steps[SortedLists | None]:
        known = None if rebuild or not self.lists else (self._order, self._keys)
        return sort_lists(guild, known, missing)

    def _install(self, result: SortedLists, requested: "RequestedLists") -> list[TrackedList]:
        """Store created lists, and return those that are new."""
        self._order, self._keys = result.order, result.keys
        fresh: list[TrackedList] = []
        for key, tracked in result.lists.items():
            old = self.lists.get(key)
            if old is not None:
                old.rows, old.visible_by_roles = tracked.rows, tracked.visible_by_roles
            elif key in requested.channels:
                self.lists[key] = tracked
                fresh.append(tracked)
        return fresh

    def _move(
        self, guild: GuildAggregate, snapshot: Snapshot, visibility: VisibilityIndex
    ) -> dict[str, set[int]]:
        """Move changed members to their new rows, and return who moved in which list."""
        moved: dict[str, set[int]] = {key: set() for key in self.lists}
        for user_id in self._dirty:
            member = snapshot.members.get(user_id)
            old, new = self._keys.pop(user_id, None), None
            if member is not None:
                online = user_id in snapshot.presences
                new = self._order.key(member, guild.user(user_id), online=online)
                if new is not None:
                    self._keys[user_id] = new
            for key, tracked in self.lists.items():
                was = old if old in tracked.rows else None
                now = new if member is not None and tracked.includes(visibility, member) else None
                if was == now:
                    continue
                moved[key].add(user_id)
                if was is not None:
                    tracked.rows.remove(was)
                if now is not None:
                    tracked.rows.add(now)
        return moved

    def _diff_list(
        self,
        snapshot: Snapshot,
        tracked: TrackedList,
        sent: "SentRows",
        moved: set[int] | None,
        item: RowRenderer,
    ) -> Iterator[ListUpdate]:
        """Send the changes of a list to each session that follows some of its rows.

        If the order of the list changed, whole ranges are sent.
        """
        head = self._header(snapshot, tracked)
        same = head == tracked.header
        tracked.header = head
        dirty = self._dirty.keys()
        ops: dict[Window, list[dict[str, Any]]] = {}
        for window, old in sent.rows.items():
            new = sent.now[window] = tracked.rows.rows(window)
            if moved is not None or old == new:
                ops[window] = diff_ops(window, old, new, moved or (), dirty, item)
            else:
                ops[window] = sync_ops(window, new, item)
        counts: list[Any] = []
        for windows, subscriber in sent.subscribers.items():
            own_ops = [op for window in windows for op in ops[window]]
            if own_ops:
                yield ListUpdate(subscriber, LIST_UPDATE, {**head, "ops": own_ops})
            else:
                counts += subscriber
        if counts and not same:
            yield ListUpdate(counts, LIST_UPDATE, {**head, "ops": []})

    def _header(self, snapshot: Snapshot, tracked: TrackedList) -> dict[str, Any]:
        return {
            "guild_id": str(self.guild_id),
            "id": tracked.id,
            "member_count": snapshot.member_count,
            "online_count": len(snapshot.presences),
            "groups": [{"id": group, "count": count} for group, count in tracked.rows.groups()],
        }

    def _collect_presence_subscribers(
        self,
        snapshot: Snapshot,
        visibility: VisibilityIndex,
        tracked: TrackedList,
        sent: "SentRows",
        listeners: dict[int, dict[Any, None]],
    ) -> None:
        """Record which sessions have a member in their rows: they get the member's presence.

        A session that batches presences reads it from the row, unless the row has gone.
        """
        if not self._presence_changes:
            return
        subscribers: dict[Window, set[int]] = {}
        shown: dict[Window, set[int]] = {}
        updates = self._presence_changes.keys()
        # A member can leave the rows by going offline, and still be visible.
        members = snapshot.members
        seen = {i for i in updates if i in members and tracked.includes(visibility, members[i])}
        for window, old in sent.rows.items():
            shown[window] = updates & set(sent.now[window])
            subscribers[window] = shown[window] | seen & set(old)
        for windows, subscriber in sent.subscribers.items():
            others = [each for each in subscriber if not each.batches_presences]
            for window in windows:
                for user_id in subscribers[window]:
                    recipients = others if user_id in shown[window] else subscriber
                    listeners.setdefault(user_id, {}).update(dict.fromkeys(recipients))

    def _sync_new_ranges(
        self,
        guild: GuildAggregate,
        snapshot: Snapshot,
        requested: "RequestedLists",
        detached: Collection[Any],
        items: dict[int, Raw],
    ) -> Iterator[ListUpdate]:
        """Send the rows that sessions want and do not have yet."""
        for subscriber, lists in requested.lists.items():
            for key, ranges in lists.items():
                tracked = self.lists.get(key)
                if tracked is None:  # Over `MAX_LISTS`.
                    continue
                if subscriber in detached:
                    tracked.subscribers[subscriber] = ()
                    continue
                current, windows = tracked.subscribers.get(subscriber, ()), merge_windows(ranges)
                fresh = [
                    candidate
                    for candidate in dict.fromkeys(ranges)
                    if subtract_windows([candidate], current)
                ]
                removed = subtract_windows(current, windows)
                if not fresh and not removed and subscriber in self._resend:
                    fresh = list(dict.fromkeys(ranges))
                tracked.subscribers[subscriber] = windows
                if fresh or removed:
                    item = _row_renderer(guild, snapshot, tracked, items)
                    ops = [{"op": "INVALIDATE", "range": window} for window in removed]
                    for window in fresh:
                        ops += sync_ops(window, tracked.rows.rows(window), item)
                    yield ListUpdate(
                        (subscriber,), LIST_UPDATE, {**self._header(snapshot, tracked), "ops": ops}
                    )

    def _presences(
        self, snapshot: Snapshot, listeners: dict[int, dict[Any, None]]
    ) -> Iterator[ListUpdate]:
        """Return presences in large guilds, where only some sessions get them."""
        members = snapshot.members
        if len(members) <= LARGE_GUILD_THRESHOLD:
            return
        for user_id in self._presence_changes:
            subscriber = {**listeners.get(user_id, {}), **self.members.get(user_id, {})}
            if user_id in members and subscriber:
                presence = snapshot.presences.get(user_id)
                yield ListUpdate(
                    subscriber, "PRESENCE_UPDATE", presence_object(user_id, presence, self.guild_id)
                )
        for member_window, user_ids in self._new_members:
            for user_id in sorted(user_ids & snapshot.presences.keys() & members.keys()):
                presence = snapshot.presences[user_id]
                d = presence_object(user_id, presence, self.guild_id)
                yield ListUpdate((member_window,), "PRESENCE_UPDATE", d)


class RequestedLists(Struct):
    """The lists that sessions want and can see, with their ranges, and one channel of each list."""

    lists: dict[Any, dict[str, list[Window]]]
    channels: dict[str, int]


class SentRows(Struct):
    """The state last sent to the subscribers: their windows, and each window's rows."""

    subscribers: dict[Windows, list[Any]]
    rows: dict[Window, list[ListRow]]
    now: dict[Window, list[ListRow]]
    """The same windows after this flush's changes."""


def _sent_rows(tracked: TrackedList) -> SentRows:
    """Capture the rows that a list's subscribers have received."""
    sent = SentRows({}, {}, {})
    for subscriber, windows in tracked.subscribers.items():
        if windows:
            sent.subscribers.setdefault(windows, []).append(subscriber)
    for windows in sent.subscribers:
        for window in windows:
            if window not in sent.rows:
                sent.rows[window] = tracked.rows.rows(window)
    return sent


def _row_renderer(
    guild: GuildAggregate, snapshot: Snapshot, tracked: TrackedList, items: dict[int, Raw]
) -> RowRenderer:
    """Return a function that renders rows. Each member is encoded once for all lists."""
    counts = dict(tracked.rows.groups())

    def item(row: ListRow) -> Any:
        if isinstance(row, str):
            return {"group": {"id": row, "count": counts[row]}}
        result = items.get(row)
        if result is None:
            member = bytes(guild.member_json(snapshot.members[row]))
            presence = _encode(friend_presence(row, snapshot.presences.get(row)))
            result = Raw(b'{"member":%b,"presence":%b}}' % (member[:-1], presence))
            items[row] = result
        return result

    return item
