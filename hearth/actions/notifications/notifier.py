"""Notifies people of messages and calls.

`FirstLook` decides who waits for a message. This file looks again at the moment of sending, when it
is known what was read, deleted, muted or hidden meanwhile.
"""

import asyncio
import logging
import time
from collections import deque

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers.follow import rest
from hearth.actions.messages.reading import readable
from hearth.actions.messages.scheduled import TAG
from hearth.actions.messages.scheduled import Pushed as Refusal
from hearth.actions.notifications.explained import Explained
from hearth.actions.notifications.first_look import (
    KEEP,
    MOST_AGE_MS,
    MOST_READ_MS,
    PAUSE_S,
    SAVED_AFTER_MS,
    SLICE_S,
    FirstLook,
)
from hearth.actions.notifications.judge import Judge
from hearth.actions.notifications.moments import Due, Moments, Wait
from hearth.actions.notifications.outbox import Outbox, Outcome, Parcel
from hearth.actions.notifications.readers import CHANGES, Readers
from hearth.actions.notifications.saved import Pushed
from hearth.actions.notifications.shown import ORDER, Shown
from hearth.actions.notifications.telling import name_in, place_of, told_of
from hearth.core.commits import Commit
from hearth.core.events.messages import MessageAck
from hearth.core.events.saved import MessageReminderDue
from hearth.core.events.scheduled import ScheduledMessageRefused
from hearth.core.events.scheduled_events import EventReminder
from hearth.core.events.voice import CallDelete, CallUpdate
from hearth.core.ids import created_ms
from hearth.core.models.messages import Message
from hearth.core.models.notifying import Decision
from hearth.core.models.saved import SUMMARY
from hearth.core.models.users import Token
from hearth.core.models.voice import Call
from hearth.core.notices import (
    KINDS,
    Kind,
    Told,
    call_notice,
    call_tag,
    icon_of,
    read_notice,
)
from hearth.core.notifying import URGENT, Post, Verdict
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.ports.ways import Notice
from hearth.core.text.unicode import truncate
from hearth.core.visibility import Views
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.world import World

logger = logging.getLogger(__name__)

NAME = "notifications"
"""The name of the journal's consumer."""

FEW = 50
"""Maximum people who are notified at once. Larger groups get their notifications one by one."""

QUIET_S = 2.0
"""Time after a new message in which large groups get their notifications more slowly.

It is longer than a busy server needs to store a message. Otherwise, a delay would look like quiet.
"""

SPACE_S, BUSY_SPACE_S, MOST_SPACE_S = 0.002, 0.005, 0.5
"""Pause between two notifications of a large group: usually, while people write, and at most."""

IN_A_ROW, ROW_SPACE_S = 8, 0.1
"""While people write, a long pause follows so many notifications.

Close to each other, they take half of the processor time, because its cache still has their code.
"""

LATE_S = 0.003
"""Delay of a timer above which the event loop counts as busy."""

UNDER_WAY = 16
"""Notifications of a large group that are sent at the same time."""

AGAIN_MS = 5_000
"""Time until people are looked at again after an error. It doubles with each further error."""

MOST_TRIES = 7
"""Attempts to notify people, within about five minutes."""

MOST_ERRORS = 20
"""Errors in a row after which an attempt ends. The database may be out of reach."""

PORTION = 500
"""People of a large group whose read markers are read together."""

LOST_S = 180.0
"""Time for which messages are remembered that active people did not get."""

CARD_MS = 7 * 86_400_000
"""Time after which a notification that nobody has read no longer counts."""


class Held(Struct, eq=False):
    """A message that somebody got no notification of at this time, because of being active."""

    at: float
    post: Post


class Notifier:
    """All notifications that are due or on their way."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.readers = Readers(world)
        self.judge = Judge(world, self.readers)
        self.explained = Explained(world)
        self.moments = Moments()
        self.first = FirstLook(world, self.readers, self.judge, self.moments, self.explained)
        self.moments.ended = self.first.ended
        self.outbox = Outbox(world, self._told, self._is_wanted, self._renew)
        self.shown = Shown(world)
        self.has_many = asyncio.Event()
        """Set while a large group is due."""
        self._many: deque[Wait] = deque()
        self._sent = 0
        """Number of notifications to large groups."""
        self._wrote = 0.0
        """Time of the newest message."""
        self._held: dict[int, list[Held]] = {}
        """Held messages by person, the oldest first."""
        self._ringing: dict[int, frozenset[int]] = {}
        world.logged_hooks.append(self._note_message)
        world.receivers.append(self.receive)
        world.activity.hooks.append(self.lose)
        world.fresh_decisions = self.explained.of

    # Start and end

    async def begin(self) -> None:
        """Continue after a restart: find the place in the journal, and what waited."""
        directory, last = self.world.directory, 0
        self.first.read = await directory.cursor(NAME)
        self.first.done_until = self.world.log.greatest_id()
        since_ms = self.world.wall_ms() - MOST_READ_MS
        while some := await directory.some_decisions(last, 500):
            began, last = time.monotonic(), some[-1][0]
            for user_id, decisions in some:
                recent = {each.message_id for each in decisions if each.at_ms > since_ms}
                if recent:
                    self.first.done[user_id] = recent
                for each in decisions:
                    if each.result == "waiting":
                        await self._wait_again(user_id, each)
            await rest(began)

    async def _wait_again(self, user_id: int, decision: Decision) -> None:
        """Continue to wait for a notification that was not sent before the restart."""
        message = readable(self.world.log.get(decision.channel_id, decision.message_id))
        home = await self._home(decision.guild_id or decision.channel_id)
        post = None
        if message is not None and home.snapshot is not None:
            post = self.judge.post(home.snapshot, message)
        if post is not None:
            now_ms = self.world.wall_ms()
            number = self.moments.add(post, KEEP)
            self.moments.wait(post, number, 0, max(decision.until_ms or now_ms, now_ms), {user_id})

    async def save(self, *, everybody: bool = True) -> None:
        """Save new decisions, and with those of everybody the place in the journal."""
        rows = [n for n in (self.moments.oldest(), self.outbox.oldest()) if n]
        safe = min([self.first.read, *(n - 1 for n in rows)])
        await self.explained.save(everybody=everybody)
        if everybody and safe > await self.world.directory.cursor(NAME):
            await self.world.directory.consume(NAME, safe, [], [])

    def tidy(self) -> None:
        """Forget what is too old to matter."""
        now = self.world.clock.now()
        self.world.activity.forget(now - MOST_AGE_MS / 1000)
        self.first.tidy()
        self.shown.keep(self.world.wall_ms() - CARD_MS)
        for user_id, held in list(self._held.items()):
            self._held[user_id] = [each for each in held if each.at >= now - LOST_S]
            if not self._held[user_id]:
                del self._held[user_id]

    # New messages

    async def take(self) -> int:
        """Look at the next rows of the journal; return their number."""
        taken = await self.first.take()
        for post, user_id in self.first.active:
            self._hold(user_id, post)
        self.first.active.clear()
        return taken

    def _hold(self, user_id: int, post: Post) -> None:
        self._held.setdefault(user_id, []).append(Held(self.world.clock.now(), post))

    def lose(self, user_id: int, heard: float) -> None:
        """Count messages as unread that reached a client after its last sign of life."""
        for each in self._held.pop(user_id, ()):
            if each.at >= heard:
                number = self.moments.add(each.post, KEEP)
                self.moments.wait(each.post, number, 0, self.world.wall_ms(), {user_id})

    # The moment of sending

    async def send_due(self) -> None:
        """Notify everybody whose moment has come. Large groups are left to `send_many`."""
        while (wait := self.moments.take_due(self.world.wall_ms())) is not None:
            if len(wait.people) > FEW:
                self._many.append(wait)
                self.has_many.set()
            else:
                await self._look_again(wait, is_large=False)

    async def send_many(self) -> None:
        """Notify large groups, one person after another, so that chat and mentions go first."""
        while self._many:
            await self._look_again(self._many.popleft(), is_large=True)
        self.has_many.clear()

    async def _look_again(self, wait: Wait, *, is_large: bool) -> None:
        """Notify people who are due; those of a large group one after another."""
        people, errors = list(wait.people), 0
        # After an error, people are looked up one by one, so that one of them delays no other.
        portion = 1 if wait.tries else PORTION
        try:
            for start in range(0, len(people), portion):
                try:
                    await self._look_at(wait, people[start : start + portion], is_large=is_large)
                    errors = 0
                except Exception:
                    errors += 1
                    if errors == 1:
                        logger.exception("notifications failed channel=%d", wait.channel_id)
                    if errors >= MOST_ERRORS:
                        break
            self._put_off(wait)
        finally:
            self.moments.close(wait)

    def _put_off(self, wait: Wait) -> None:
        """Plan another attempt for people who were not looked at, or give them up."""
        left = self.moments.left(wait)
        if left and wait.tries + 1 < MOST_TRIES:
            self.moments.put_off(wait, left, self.world.wall_ms() + AGAIN_MS * 2**wait.tries)
        elif left:
            self.moments.drop(wait, left)
            logger.error("notifications given up channel=%d people=%d", wait.channel_id, len(left))

    async def _look_at(self, wait: Wait, people: list[int], *, is_large: bool) -> None:
        channel_id = wait.channel_id
        await self.readers.load(people)
        posts = self.moments.posts(channel_id)
        await self.world.load_users({each.author_id for each in posts})
        oldest = min((each.id for each in posts), default=0)
        read = await self.judge.read_in(people, channel_id, oldest)
        key = await self.world.home_of(channel_id) or channel_id
        home = await self._home(key)
        began = time.monotonic()
        for i, user_id in enumerate(people):
            sent = self._notify(home, user_id, wait, read.get(user_id, 0))
            wait.people.discard(user_id)
            if sent and is_large:
                await self._yield()
            elif not i % 8 and time.monotonic() - began > SLICE_S:
                await asyncio.sleep(PAUSE_S)
                await self.world.calls.let_pass()
            else:
                continue
            # The guild may have been dropped from memory, or deleted.
            home = await self._home(key)
            began = time.monotonic()

    def _note_message(self) -> None:
        self._wrote = time.monotonic()

    async def _yield(self) -> None:
        """Wait until the last notifications are sent and the event loop has time."""
        started = began = time.monotonic()
        self._sent += 1
        while began - started < MOST_SPACE_S:
            is_quiet = began - self._wrote > QUIET_S
            space_s = SPACE_S
            if not is_quiet:
                space_s = BUSY_SPACE_S if self._sent % IN_A_ROW else ROW_SPACE_S
            await asyncio.sleep(space_s)
            now = time.monotonic()
            late_s = now - began - space_s
            await self.world.calls.let_pass()
            began = time.monotonic()
            if late_s < LATE_S and self.outbox.size <= UNDER_WAY:
                break

    async def _home(self, key: int) -> Home:
        return self.world.homes.get(key) or await self.world.home(key)

    def _notify(self, home: Home, user_id: int, wait: Wait, read_id: int) -> bool:
        """Notify a person of the messages of a channel that are still wanted, if there are any."""
        channel_id = wait.channel_id
        due = self.moments.collect(channel_id, user_id, read_id)
        if due is None:
            return False
        if due.is_plain and user_id not in self.readers.listeners:
            # Most people in a busy channel were notified just before.
            place = due.posts[0].guild_id, channel_id
            wait_ms = self.shown.next_ms(user_id, place, ("message",)) - self.world.wall_ms()
            if wait_ms > 0 and self.readers.seems_away(user_id):
                self._defer(wait, user_id, due, wait_ms)
                return False
        wanted: list[tuple[Post, Verdict]] = []
        verdicts: dict[int, Verdict] = {}
        delay_ms = self.readers.wishes(user_id).preferences.delay_s * 1000
        oldest_ms = self.world.wall_ms() - delay_ms - MOST_AGE_MS
        for post in due.posts:
            if post.author_id == user_id:
                continue
            # Ordinary messages of one author lead to the same decision.
            is_plain = post.id > read_id and not post.names and self.judge.exists(post)
            verdict = verdicts.get(post.author_id) if is_plain else None
            if verdict is None:
                verdict = self.judge.verdict(home, user_id, post, read_id)
            if is_plain and user_id not in self.readers.listeners:
                verdicts[post.author_id] = verdict
            if verdict.when in ("now", "later") and post.at_ms < oldest_ms:
                # Mentions and direct messages go into the next mail.
                verdict = Verdict("digest" if verdict.rule in URGENT else "never", "too_old")
            if verdict.when in ("now", "later"):
                wanted.append((post, verdict))
            else:
                self._explain(user_id, post, verdict)
        if not wanted:
            return False
        now_ms, at_ms = self.world.wall_ms(), 0
        if all(verdict.when == "later" for _, verdict in wanted):
            at_ms = min(verdict.until_ms or 0 for _, verdict in wanted)
            if due.earlier_id:
                # In a busy channel, the messages that are looked at again are always new.
                at_ms -= max(wanted[0][0].at_ms - created_ms(due.earlier_id), 0)
        if at_ms <= now_ms:
            kinds: list[Kind] = [KINDS[verdict.rule] for _, verdict in wanted]
            place = wanted[0][0].guild_id, channel_id
            at_ms = self.shown.next_ms(user_id, place, kinds)
        return_ms = int(self.world.activity.return_s(user_id) * 1000)
        wait_ms = max(at_ms - now_ms, return_ms)
        if wait_ms > 0:
            self._defer(wait, user_id, due, wait_ms)
            return False
        self._send(home, user_id, wanted, wait.n, due.earlier)
        return True

    def _defer(self, wait: Wait, user_id: int, due: Due, wait_ms: int) -> None:
        """Look at a person again later."""
        # After a crash, a person who was notified of the channel already is not told of more.
        n = wait.n if wait_ms <= SAVED_AFTER_MS else 0
        self.moments.defer(wait.channel_id, user_id, due, n, self.world.wall_ms() + wait_ms)
        self.first.deferred(wait.channel_id, user_id)

    def _send(
        self, home: Home, user_id: int, posts: list[tuple[Post, Verdict]], n: int, earlier: int = 0
    ) -> None:
        """Put the notification of a channel into the outbox. `earlier` messages only count."""
        newest = posts[-1][0]
        message = readable(self.world.log.get(newest.channel_id, newest.id))
        place = place_of(home, newest.channel_id)
        if message is None or place is None:
            return
        kinds: list[Kind] = [KINDS[each.rule] for _, each in posts]
        kind = min(kinds, key=ORDER.index)
        text, count = self._may_show_text(user_id), len(posts) + earlier
        texts = self.readers.texts(user_id)
        draft = self.shown.draft(user_id, place, message.id, kind, count, texts, text=text)
        parcel = Parcel(
            user_id=user_id,
            notice=draft(self._tell(home, user_id, message)),
            posts=posts,
            n=n,
            draft=draft,
            edited_ms=message.edited_at_ms,
        )
        self.outbox.put(parcel)

    async def _renew(self, parcel: Parcel) -> bool:
        """Give a notification the present text of its message. Return False if that is gone.

        It is also gone for a person who has lost access to the channel.
        """
        if parcel.draft is None:
            if parcel.notice.kind == "reminder" and parcel.notice.message_id:
                parcel.notice = await self._reminder(parcel)
            return True
        if not parcel.posts:
            return False  # Another device came first, and found the message gone.
        newest = parcel.posts[-1][0]
        home = await self._home(newest.guild_id or newest.channel_id)
        message = readable(self.world.log.get(newest.channel_id, newest.id))
        if message is None:
            self.judge.lose(newest)
        if message is None or not self.judge.may_read(home, parcel.user_id, newest.channel_id):
            await self._is_wanted(parcel)
            parcel.posts, parcel.settled = [], True
            return False
        if message.edited_at_ms != parcel.edited_ms:
            await self.world.load_users([message.author_id])
            parcel.notice = parcel.draft(self._tell(home, parcel.user_id, message))
            parcel.edited_ms = message.edited_at_ms
        return True

    async def _reminder(self, parcel: Parcel) -> Notice:
        """Return a reminder with the present text of its message, unless it tells no text."""
        notice, user_id = parcel.notice, parcel.user_id
        message = readable(self.world.log.get(notice.channel_id, notice.message_id))
        home = await self._home(notice.guild_id or notice.channel_id)
        await self.readers.load([user_id])
        if message is None or not self.judge.may_read(home, user_id, notice.channel_id):
            words = self.readers.texts(user_id).notices
            return replace(notice, title=words.hidden["reminder"], body=words.reminder_lost)
        if message.edited_at_ms is None or not notice.body:
            return notice
        await self.world.load_users([message.author_id])
        return replace(notice, body=truncate(self._tell(home, user_id, message).text, SUMMARY))

    def _tell(self, home: Home, user_id: int, message: Message) -> Told:
        """Return a message as one person may see it."""
        texts = self.readers.texts(user_id)
        zone = self.readers.wishes(user_id).preferences.time_zone
        return told_of(
            home, message, lambda id: self.judge.may_read(home, user_id, id), texts, zone
        )

    def _may_show_text(self, user_id: int) -> bool:
        """Return whether a person wants text in notifications. Ways apply the operator's rule."""
        return self.readers.wishes(user_id).preferences.show_text

    async def _is_wanted(self, parcel: Parcel) -> bool:
        """Look again at a notification that could not be sent."""
        user_id = parcel.user_id
        if not parcel.posts:
            return True
        newest = parcel.posts[-1][0]
        home = await self._home(newest.guild_id or newest.channel_id)
        await self.readers.load([user_id])
        read = await self.judge.read_in([user_id], newest.channel_id, parcel.posts[0][0].id)
        left: list[tuple[Post, Verdict]] = []
        for post, _ in parcel.posts:
            verdict = self.judge.verdict(home, user_id, post, read.get(user_id, 0))
            if verdict.when in ("now", "later"):
                left.append((post, verdict))
            elif not parcel.settled:
                self._explain(user_id, post, verdict)
        before, parcel.posts = len(parcel.posts), left
        if left and left[-1][0] is not newest:
            # The text belongs to a message that is gone. The others count already.
            self._send(home, user_id, left, 0, -before)
            return False
        return bool(left)

    def _told(self, parcel: Parcel, outcome: Outcome, way: str, reason: str) -> None:
        """Remember what became of a notification."""
        add, user_id = self.explained.add, parcel.user_id
        for post, verdict in parcel.posts:
            if outcome == "no_device":
                add(user_id, post, "never", outcome)
            else:
                add(user_id, post, outcome, verdict.rule, way=way, detail=reason, soon=True)
        notice = parcel.notice
        if outcome != "waiting":
            self._settle(parcel)
        if outcome == "sent" and notice.kind in ("message", "mention", "dm"):
            self.shown.delivered(user_id, notice.tag)
            if not self.shown.has(user_id, notice.tag):
                self._clear(user_id, notice.tag)  # It was read while it was on its way.

    def _settle(self, parcel: Parcel) -> None:
        """Note that a reminder or a refusal needs no repetition after a crash."""
        notice = parcel.notice
        if notice.tag.startswith(TAG):
            params, refused = {"user_id": parcel.user_id}, Refusal(int(notice.tag[len(TAG) :]))
            work = call(self.world, OPERATIONS["settle_refusal"], SYSTEM, params, refused)
            self.world.tasks.start(work, name="settle-refusal")
        if notice.kind == "reminder" and notice.message_id:
            params, body = {"user_id": parcel.user_id}, Pushed([notice.message_id])
            work = call(self.world, OPERATIONS["settle_reminders"], SYSTEM, params, body)
            self.world.tasks.start(work, name="settle-reminder")

    def _explain(self, user_id: int, post: Post, verdict: Verdict) -> None:
        if verdict.rule == "active":
            self._hold(user_id, post)
        result = "digest" if verdict.when == "digest" else "never"
        self.explained.add(user_id, post, result, verdict.rule, verdict.until_ms)

    # Commits: what was read, settings, and calls

    def receive(self, home: Home | None, before: Views | None, commit: Commit) -> None:
        """Note what a commit changes for notifications."""
        for noun in commit.delete:
            if isinstance(noun, Token):
                self.outbox.log_out(noun.user_id)
        for event in commit.tell:
            if isinstance(event, MessageAck):
                self._acknowledged(event.user, event.channel, event.message_id)
            elif type(event) in CHANGES:
                self.readers.forget(event.user_id)
                self.first.forget(event.user_id)
            elif isinstance(event, (MessageReminderDue, ScheduledMessageRefused, EventReminder)):
                notice = replace(event.notice, badge=self.shown.badge(event.user))
                parcel = Parcel(user_id=event.user, notice=notice)
                if self.readers.is_active(event.user):
                    self._settle(parcel)
                else:
                    self.outbox.put(parcel)
            elif isinstance(event, CallUpdate):
                self._rang(event.call, frozenset(event.call.ringing))
            elif isinstance(event, CallDelete):
                self._rang(event.call, frozenset())

    def _acknowledged(self, user_id: int, channel_id: int, message_id: int) -> None:
        """Take the notifications of a channel away from all devices, because it was read."""
        read = self.shown.read(user_id, channel_id, message_id)
        if read is None:
            return
        tags, delivered = read
        for tag in tags:
            for parcel in self.outbox.cancel(user_id, tag):
                for post, _ in parcel.posts if not parcel.settled else ():
                    self.explained.add(user_id, post, "never", "read")
            if delivered:
                self._clear(user_id, tag)

    def _clear(self, user_id: int, tag: str) -> None:
        texts = self.readers.texts(user_id)
        notice = read_notice(tag, self.world.wall_ms(), self.shown.badge(user_id), texts)
        self.outbox.put(Parcel(user_id=user_id, notice=notice))

    def _rang(self, call: Call, ringing: frozenset[int]) -> None:
        """Notify people who are called, and take the notification away when ringing ends."""
        before = self._ringing.pop(call.channel_id, frozenset())
        if ringing:
            self._ringing[call.channel_id] = ringing
        for user_id in before - ringing:
            if not self.outbox.cancel(user_id, call_tag(call.channel_id)):
                self._clear(user_id, call_tag(call.channel_id))
        if ringing - before and self.world.ways:
            self.world.tasks.start(self._ring(call, ringing - before), name="notify-call")

    async def _ring(self, call: Call, people: frozenset[int]) -> None:
        home = await self._home(call.channel_id)
        place = place_of(home, call.channel_id)
        if home.snapshot is None or place is None:
            return
        caller = next(iter(home.snapshot.voice_states), 0)
        post = Post(
            id=call.message_id,
            channel_id=call.channel_id,
            guild_id=0,
            author_id=caller,
            at_ms=created_ms(call.message_id),
            places=(call.channel_id,),
            call=True,
        )
        await self.readers.load(people)
        await self.world.load_users([caller])
        for user_id in people:
            verdict = self.judge.verdict(home, user_id, post, 0)
            if verdict.when != "now":
                self._explain(user_id, post, verdict)
                continue
            notice = call_notice(
                place,
                name_in(home, caller),
                icon_of(home.user(caller)),
                self.world.wall_ms(),
                self.readers.texts(user_id),
                text=self._may_show_text(user_id),
            )
            self.outbox.put(Parcel(user_id=user_id, notice=notice, posts=[(post, verdict)]))
