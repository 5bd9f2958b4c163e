"""Mails about missed mentions and direct messages.

The server looks for new mentions every half a minute, and remembers who may have missed them. When
a mail is due, it looks again at what was read, muted, deleted or hidden meanwhile.
"""

import asyncio
import logging
import time
from collections.abc import Iterable
from functools import partial

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers.follow import rest
from hearth.actions.messages.reading import readable
from hearth.actions.notifications.judge import Judge
from hearth.actions.notifications.readers import Readers
from hearth.actions.notifications.telling import place_of, told_of
from hearth.actions.notifications.unsubscribing import unsubscribe_url
from hearth.actions.people.emails import confirmed_address
from hearth.core.digests import FIRST_MS, Part, digest, due_ms
from hearth.core.errors import Refused
from hearth.core.ids import created_ms, first_id
from hearth.core.models.accounts import ACTIVE
from hearth.core.models.guilds import Snapshot
from hearth.core.models.mail import Digest
from hearth.core.models.mentions import Mention
from hearth.core.models.notifying import Decision
from hearth.core.notices import Told
from hearth.core.notifying import Post, Verdict
from hearth.core.ports.failures import StorageFull, reason_of
from hearth.core.ports.ways import Sent
from hearth.core.push_faults import FAULTS
from hearth.core.thread_access import reads_history
from hearth.world.world import World

logger = logging.getLogger(__name__)

LOOK_S = 30.0
"""Interval at which the server looks for missed messages."""

BACK_MS = 50 * 3_600_000
"""Age of the oldest mentions that are looked at after a start.

A daily mail has messages of the day before, and can be a day late.
"""

OVERLAP_MS = 60_000
"""Mentions are stored a moment after their message, and not always in order."""

AGAIN_MS = 5 * 60_000
"""Time until the server looks again at a person who is active now."""

PAGE = 1000
MOST_KEPT = 100
"""Missed messages that are remembered for one person. The oldest are dropped first."""


class Missed(Struct, eq=False):
    """Messages that a person may have missed: their channels by message ID."""

    messages: dict[int, int]
    look_ms: int
    """When to look at this person next."""


class Found(Struct, frozen=True):
    """The content of a mail: its parts, and the decision about each message."""

    parts: list[Part]
    posts: list[tuple[Post, Verdict]]


class Digests:
    """The people who may get a mail about missed messages."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._after = first_id(world.wall_ms() - BACK_MS)
        self.missed: dict[int, Missed] = {}
        self._last: dict[int, Digest] = {}
        """Mails of this process. A full disk may have kept them from being saved."""

    async def look(self) -> None:
        """Find new mentions, and the people whom they concern."""
        directory = self._world.directory
        rows = await directory.mentions_after(self._after, PAGE)
        people = await directory.mail_readers() if rows else set[int]()
        last = self._after
        while rows:
            began = time.monotonic()
            for row in rows:
                for user_id in await self._named(row, people):
                    self._add(user_id, row)
            # A page can end in the middle of a message, so the next page begins with that message.
            last = max(rows[-1].message_id - 1, rows[0].message_id)
            await rest(began)
            rows = await directory.mentions_after(last, PAGE) if len(rows) == PAGE else []
        self._after = max(self._after, first_id(created_ms(last) - OVERLAP_MS))

    async def _named(self, row: Mention, people: set[int]) -> Iterable[int]:
        """Return the people with an address whom a mention concerns."""
        if row.target_id in people:
            return (row.target_id,)
        home_id = await self._world.home_of(row.channel_id)
        if home_id is None or (row.target_id == home_id and row.target_id != row.channel_id):
            return ()  # A deleted channel, or @everyone, which would send a mail to everybody.
        snapshot = (await self._world.home(home_id)).snapshot
        if snapshot is None:
            return ()
        named = people & snapshot.members.keys()
        if row.target_id == row.channel_id:
            return named
        return [each for each in named if row.target_id in snapshot.members[each].roles]

    def _add(self, user_id: int, row: Mention) -> None:
        if user_id == row.author_id:
            return
        missed = self.missed.get(user_id)
        if missed is None:
            look_ms = created_ms(row.message_id) + FIRST_MS
            missed = self.missed[user_id] = Missed({}, look_ms)
        missed.messages[row.message_id] = row.channel_id
        if len(missed.messages) > MOST_KEPT:
            del missed.messages[min(missed.messages)]

    async def send_due(self) -> int:
        """Send all mails that are due; return their number."""
        now, sent = self._world.wall_ms(), 0
        due = [user_id for user_id, missed in self.missed.items() if missed.look_ms <= now]
        readers = Readers(self._world)
        await readers.load(due)
        judge = Judge(self._world, readers)
        for user_id in due:
            began = time.monotonic()
            missed = self.missed[user_id]
            try:
                sent += await self._send(user_id, missed, readers, judge)
            except (Refused, StorageFull) as error:
                logger.warning("%s, mail about missed messages not noted user=%d",
                               reason_of(error), user_id)  # fmt: skip
            except Exception:
                logger.exception("mail about missed messages failed user=%d", user_id)
                missed.look_ms = now + AGAIN_MS
            if not missed.messages:
                del self.missed[user_id]
            await rest(began)
        return sent

    async def _send(self, user_id: int, missed: Missed, readers: Readers, judge: Judge) -> bool:
        """Look at one person. Return whether a mail was sent."""
        world, wishes = self._world, readers.wishes(user_id).preferences
        to = await confirmed_address(world, user_id)
        last = self._last.get(user_id) or await world.directory.digest(user_id)
        if last is not None:
            for message_id in [each for each in missed.messages if each <= last.message_id]:
                del missed.messages[message_id]
        account = await world.directory.account(user_id)
        locked = account is not None and account.disabled != ACTIVE
        if to is None or locked or wishes.mail == "never" or world.mail.mailer is None:
            missed.messages.clear()
        if to is None or world.mail.mailer is None or not missed.messages:
            return False
        last_ms = 0 if last is None else last.sent_at_ms
        found = await self._found(user_id, missed, judge)
        if found is None or not found.parts:
            return False
        times = [post.at_ms for post, _ in found.posts]
        missed.look_ms = due_ms(min(times), max(times), last_ms, wishes)
        if missed.look_ms > world.wall_ms():
            return False
        origin = world.settings.origin
        letter = digest(
            to,
            found.parts,
            readers.texts(user_id),
            server=world.mail.name,
            links={"origin": origin, "stop": unsubscribe_url(world, user_id)},
            text=wishes.show_text and world.mail.text_allowed,
        )
        newest_id = max(post.id for post, _ in found.posts)
        result = await world.mail.mailer.send(replace(letter, id=f"digest {user_id} {newest_id}"))
        if result.result == "later":
            missed.look_ms = world.wall_ms() + max(int(result.wait_s * 1000), OVERLAP_MS)
            return False
        await self._sent(user_id, missed, found, result)
        return result.result == "sent"

    async def _sent(self, user_id: int, missed: Missed, found: Found, result: Sent) -> None:
        """Remember what a mail told, so that no other mail tells it again."""
        now = self._world.wall_ms()
        newest = max(missed.messages)
        missed.messages.clear()
        row = Digest(user_id=user_id, sent_at_ms=now, message_id=newest)
        self._last[user_id] = row
        await self._world.write([row])
        refused = result.result != "sent"
        decisions = [
            Decision(
                message_id=post.id,
                channel_id=post.channel_id,
                guild_id=post.guild_id,
                at_ms=now,
                result="failed" if refused else "sent",
                rule=verdict.rule,
                way="mail",
                detail=FAULTS["mail_refused"] if refused else "",
            )
            for post, verdict in found.posts
        ]
        await self._world.directory.add_decisions({user_id: decisions})

    async def _found(self, user_id: int, missed: Missed, judge: Judge) -> Found | None:
        """Return what a person has really missed. None means that now is not the moment."""
        world = self._world
        if world.read_marks.has_unwritten(user_id):
            await world.read_marks.flush()
        states = await world.directory.read_states(user_id)
        read = {each.channel_id: each.last_message_id for each in states}
        channels: dict[int, list[int]] = {}
        for message_id, channel_id in sorted(missed.messages.items()):
            channels.setdefault(channel_id, []).append(message_id)
        found = Found([], [])
        for channel_id, message_ids in channels.items():
            told: list[Told] = []
            for message_id in message_ids:
                one = await self._one(user_id, channel_id, message_id, read, judge)
                if one is None:
                    del missed.messages[message_id]
                    continue
                post, verdict, shown = one
                if verdict.rule in ("active", "quiet_hours"):
                    missed.look_ms = verdict.until_ms or world.wall_ms() + AGAIN_MS
                    return None
                told.append(shown)
                found.posts.append((post, verdict))
            place = place_of(await world.home(await world.home_of(channel_id) or 0), channel_id)
            if told and place is not None:
                found.parts.append(Part(place=place, told=told))
        return found

    async def _one(
        self, user_id: int, channel_id: int, message_id: int, read: dict[int, int], judge: Judge
    ) -> tuple[Post, Verdict, Told] | None:
        """Return a message that a person has missed, or None if they need not know of it."""
        world = self._world
        message = readable(world.log.get(channel_id, message_id))
        home = await world.home(await world.home_of(channel_id) or 0)
        await world.threads.load(home, channel_id)
        snapshot = home.snapshot
        if message is None or snapshot is None or not _was_there(snapshot, user_id, message_id):
            return None
        channel = snapshot.channel(channel_id)
        if channel is None or not reads_history(snapshot, snapshot.members[user_id], channel):
            return None
        post = judge.post(snapshot, message)
        if post is None:
            return None
        verdict = judge.verdict(home, user_id, post, read.get(channel_id, 0))
        if verdict.when == "never" and verdict.rule != "active":
            return None
        await world.load_users([message.author_id])
        sees = partial(judge.may_read, home, user_id)
        zone = judge.readers.wishes(user_id).preferences.time_zone
        return post, verdict, told_of(home, message, sees, judge.readers.texts(user_id), zone)


def _was_there(snapshot: Snapshot, user_id: int, message_id: int) -> bool:
    """Return whether a person was a member when a message was written."""
    member = snapshot.members.get(user_id)
    return member is not None and member.joined_at_ms <= created_ms(message_id)


async def run_digests(world: World) -> None:
    """Send mails about missed messages until cancelled."""
    digests = Digests(world)
    while True:
        await asyncio.sleep(LOOK_S)
        try:
            await digests.look()
            await digests.send_due()
        except Exception:
            logger.exception("missed messages not looked for")
