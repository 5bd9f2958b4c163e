"""Looks at each new message once, and decides who waits for its notification."""

import asyncio
import logging
import time
from collections.abc import Iterable, Sequence

from msgspec import Struct

from hearth.actions.messages.consumers.follow import entries_of, next_rows
from hearth.actions.messages.reading import readable
from hearth.actions.notifications.explained import Explained
from hearth.actions.notifications.judge import Judge, follows
from hearth.actions.notifications.moments import Moments
from hearth.actions.notifications.readers import PLAIN, Readers
from hearth.core.ids import created_ms
from hearth.core.models.guilds import Guild
from hearth.core.models.messages import WRITTEN, Message
from hearth.core.models.notifying import LASTING
from hearth.core.notifying import URGENT, Post, Reader, Verdict, decide
from hearth.core.ports.message_log import Kind
from hearth.core.visibility import Views
from hearth.world.home import Home
from hearth.world.world import World

logger = logging.getLogger(__name__)

PEOPLE_S = 5.0
"""Time after which the people with devices are read again."""

MOST_AGE_MS = 3_600_000
"""Age above which a message notifies nobody, such as after a long stop or a restored backup."""

MOST_READ_MS = 7 * 86_400_000
"""Age above which a message in the journal gets no decision at all."""

SLICE_S, PAUSE_S = 0.0005, 0.004
"""Time in one step of the event loop, and the pause after it, in which chat goes on."""

SAVED_AFTER_MS = 120_000
"""Delay above which waiting is saved. Shorter delays are found again in the journal."""

LARGE = 250
"""Number of people who can be notified above which a channel counts as large."""

KEEP, KEEP_LARGE = 20, 4
"""Messages of a channel that are looked at again for each person. Older ones only count."""

EXPLAIN_MS = 600_000
"""In large channels, one message in this time gets decisions by rules that hold for all."""

CROWD_MS = 60_000
"""Time after which everybody in a large channel is looked at again."""

TRIES, AGAIN_S = 2, 2.0
"""Attempts to decide about new messages of a home, and the pause after a failure."""


class News(Struct, eq=False):
    """A message on its first look, with its number in `Moments` and its journal row.

    `common` is the decision for people without any settings, unless it depends on the person.
    `explain` tells whether decisions by lasting rules are kept.
    """

    post: Post
    number: int
    n: int
    explain: bool
    common: Verdict | None


class Crowd(Struct, eq=False):
    """The readers of a large channel that the next ordinary message must be looked at for.

    All others wait for a notification already, or get none as long as nothing changes.
    """

    guild: Guild | None
    views: Views | None
    until_ms: int
    people: set[int]


class FirstLook:
    """Follows the journal, and puts people into `Moments`."""

    def __init__(
        self, world: World, readers: Readers, judge: Judge, moments: Moments, explained: Explained
    ) -> None:
        self._world = world
        self._readers = readers
        self._judge = judge
        self._moments = moments
        self._explained = explained
        self.read = 0
        """The last journal row that was looked at."""
        self.is_behind = False
        """Whether the journal had more rows than the last look could take."""
        self.active: list[tuple[Post, int]] = []
        """People who get no notification because they are active. `Notifier` takes them out."""
        self.done: dict[int, set[int]] = {}
        """Messages with a saved decision, while rows are read again after a restart."""
        self.done_until = 0
        """The newest message before the restart."""
        self._devices: set[int] = set()
        self._mails: set[int] = set()
        self._people_at: float | None = None
        self._explained_at: dict[int, int] = {}
        self._crowds: dict[int, Crowd] = {}
        self._people: dict[int, set[int]] = {}
        """People who can be reached, by home."""

    @property
    def has_people(self) -> bool:
        """Whether anybody can be notified."""
        return bool(self._devices or self._mails)

    async def take(self) -> int:
        """Look at the next rows of the journal; return their number."""
        rows, self.is_behind = await next_rows(self._world, self.read)
        if not rows:
            return 0
        await self._find_people()
        homes: dict[int, list[tuple[Message, int]]] = {}
        newest = 0
        for row in rows if self.has_people else ():
            async for kind, channel_id, message_id in entries_of([row]):
                newest = max(newest, message_id)
                if kind != Kind.CREATE or self.is_old(message_id):
                    continue
                message = readable(self._world.log.get(channel_id, message_id))
                key = await self._world.home_of(channel_id)
                if message is not None and key is not None and message.type in WRITTEN:
                    homes.setdefault(key, []).append((message, row.n))
        for key, messages in homes.items():
            await self._try_to_weigh(key, messages)
        self.read = rows[-1].n
        if self.done and newest > self.done_until:
            self.done.clear()
        return len(rows)

    def is_old(self, message_id: int) -> bool:
        """Return whether a message is so old that nobody needs a decision about it."""
        # Without a place in the journal, all messages are from before the first start.
        most_ms = MOST_READ_MS if self.read else MOST_AGE_MS
        return created_ms(message_id) < self._world.wall_ms() - most_ms

    async def _find_people(self) -> None:
        """Read who can be reached at all. Everybody else costs nothing."""
        now = self._world.clock.now()
        if self._people_at is not None and now - self._people_at < PEOPLE_S:
            return
        self._people_at = now
        directory = self._world.directory
        self._devices = await directory.device_owners() if self._world.ways else set()
        self._mails = await directory.mail_readers() - self._devices
        self._people.clear()
        self._readers.keep(self._devices | self._mails)

    async def _try_to_weigh(self, key: int, messages: Sequence[tuple[Message, int]]) -> None:
        """Decide who waits for new messages. If it fails, the messages of other homes go on."""
        for _ in range(TRIES):
            try:
                return await self._weigh(key, messages)
            except Exception:
                logger.exception("new messages not looked at home=%d count=%d", key, len(messages))
            await asyncio.sleep(AGAIN_S)

    async def _weigh(self, key: int, messages: Sequence[tuple[Message, int]]) -> None:
        """Decide who waits for new messages of one home."""
        home = await self._world.home(key)
        for channel_id in {message.channel_id for message, _ in messages}:
            await self._world.threads.load(home, channel_id)
        snapshot = home.snapshot
        if snapshot is None:
            return
        people = self._people_in(key, snapshot.members)
        now_ms, is_large = self._world.wall_ms(), len(people) > LARGE
        news: list[News] = []
        for message, n in messages:
            post = self._judge.post(snapshot, message)
            if post is not None:
                number = self._moments.add(post, KEEP_LARGE if is_large else KEEP)
                differs = post.roles or post.channel_id not in snapshot.channels
                common = None if differs else decide(post, Reader(user_id=0), now_ms)
                explain = not is_large or self._explains(post, now_ms)
                news.append(News(post, number, n, explain, common))
        # People who are mentioned by name come first, because they may be notified at once.
        for each in news:
            await self._sort(home, each, each.post.users & people)
        for each in news:
            post = each.post
            if post.opens_thread:
                others = people.copy()
            elif (thread := snapshot.thread(post.channel_id)) is not None and not post.roles:
                others = people & (thread.members.keys() | self._readers.listeners)
            elif is_large and not post.roles and not post.everyone and not self.done:
                crowd = self._crowd(home, post.channel_id, people, now_ms)
                # This message says nothing about its author, nor about people whom it mentions.
                apart = people & {post.author_id, *post.users}
                others, crowd.people = crowd.people, apart
                others |= self._readers.listeners & people
            else:
                others = people.copy()
            others.difference_update(post.users)
            await self._sort(home, each, others)
            self._moments.rest(post.channel_id)

    def _people_in(self, key: int, members: Iterable[int]) -> set[int]:
        """Return those members who can be reached. The answer can be a few seconds old."""
        found = self._people.get(key)
        if found is None:
            found = self._devices.intersection(members)
            if self._mails:
                found |= self._mails.intersection(members)
            self._people[key] = found
        return found

    def _explains(self, post: Post, now_ms: int) -> bool:
        """Return whether decisions by lasting rules are kept for a message of a large channel."""
        if now_ms - self._explained_at.get(post.channel_id, 0) < EXPLAIN_MS:
            return False
        self._explained_at[post.channel_id] = now_ms
        return True

    def _crowd(self, home: Home, channel_id: int, people: set[int], now_ms: int) -> Crowd:
        """Return whom the next ordinary message of a large channel must be looked at for."""
        guild = None if home.snapshot is None else home.snapshot.guild
        crowd = self._crowds.get(channel_id)
        if (
            crowd is None
            or now_ms >= crowd.until_ms
            or crowd.guild is not guild
            or crowd.views is not home.views
        ):
            left = people.difference(self._moments.waiting(channel_id))
            crowd = self._crowds[channel_id] = Crowd(guild, home.views, now_ms + CROWD_MS, left)
        return crowd

    def ended(self, channel_id: int, user_id: int) -> None:
        """Look at the next message again for a person who waits no longer."""
        crowd = self._crowds.get(channel_id)
        if crowd is not None:
            crowd.people.add(user_id)

    def deferred(self, channel_id: int, user_id: int) -> None:
        """Leave a person out again who waits longer. Later messages are found at that time."""
        crowd = self._crowds.get(channel_id)
        if crowd is not None:
            crowd.people.discard(user_id)

    def forget(self, user_id: int) -> None:
        """Decide again about a person whose settings changed."""
        for crowd in self._crowds.values():
            crowd.people.add(user_id)

    def tidy(self) -> None:
        """Forget channels without recent messages."""
        now_ms = self._world.wall_ms()
        self._crowds = {i: crowd for i, crowd in self._crowds.items() if now_ms < crowd.until_ms}
        recent = self._explained_at.items()
        self._explained_at = {i: at for i, at in recent if now_ms - at < EXPLAIN_MS}

    async def _sort(self, home: Home, news: News, people: Iterable[int]) -> None:
        """Decide who waits for a message, in steps of half a millisecond."""
        order, end = list(people), 0
        await self._readers.load(order)
        while end < len(order):
            # The guild may have changed during the pause.
            end = self._sort_some(home, news, order, end)
            if end < len(order):
                await asyncio.sleep(PAUSE_S)
                await self._world.calls.let_pass()

    def _sort_some(self, home: Home, news: News, order: list[int], start: int) -> int:
        snapshot, began, now_ms = home.snapshot, time.monotonic(), self._world.wall_ms()
        if snapshot is None:
            return len(order)
        readers, post, end = self._readers, news.post, start
        # Bits of channels change when an older channel is deleted.
        bit = 0 if home.views is None else home.views.bit(post.channel_id)
        waits: dict[tuple[int, str], set[int]] = {}
        while end < len(order) and (end % 16 or time.monotonic() - began < SLICE_S):
            user_id = order[end]
            end += 1
            member = snapshot.members.get(user_id)
            if member is None or post.author_id == user_id:
                continue
            if bit:
                if not self._judge.access(home, user_id) & bit:
                    continue
            elif post.guild_id and not self._judge.may_read(home, user_id, post.channel_id):
                continue
            verdict = news.common
            has_device = user_id in self._devices
            is_plain = (
                has_device
                and not self.done
                and user_id not in post.users
                and readers.wishes(user_id) is PLAIN
                and readers.seems_away(user_id)
            )
            if not is_plain or verdict is None:
                if self.done and post.id in self.done.get(user_id, ()):
                    continue
                reader = readers.reader(user_id, post.guild_id, member.roles, may_read=True)
                reader.follows = follows(snapshot, user_id, post)
                verdict = decide(post, reader, now_ms)
            if has_device and verdict.when in ("now", "later"):
                due_ms = now_ms if verdict.until_ms is None else verdict.until_ms
                waits.setdefault((due_ms, verdict.rule), set()).add(user_id)
                continue
            if news.explain or verdict.rule not in LASTING or user_id in post.users:
                self._explain(user_id, post, verdict)
        for (due_ms, rule), people in waits.items():
            self._wait(news, due_ms, rule, people)
        return end

    def _wait(self, news: News, due_ms: int, rule: str, people: set[int]) -> None:
        """Let people wait. Long waits are saved, so that the journal need not be read again."""
        post, n = news.post, news.n
        if due_ms - self._world.wall_ms() > SAVED_AFTER_MS:
            n = 0
            for user_id in people:
                self._explained.add(user_id, post, "waiting", rule, due_ms, soon=True)
        self._moments.wait(post, news.number, n, due_ms, people)

    def _explain(self, user_id: int, post: Post, verdict: Verdict) -> None:
        """Remember why a person is not notified now."""
        if verdict.when in ("digest", "never"):
            if verdict.rule == "active":
                self.active.append((post, user_id))
            self._explained.add(user_id, post, verdict.when, verdict.rule, verdict.until_ms)
        elif verdict.rule in URGENT:
            # The person has no device, only e-mail.
            self._explained.add(user_id, post, "digest", verdict.rule)
