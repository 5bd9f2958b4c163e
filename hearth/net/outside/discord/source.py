"""A community at Discord, or at another running Hearth, as the source of an import."""

from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial

from hearth.core.imports.fitting import moment
from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ForeignUser,
    Loss,
    Survey,
)
from hearth.core.models.channels import ChannelType
from hearth.core.permissions import P
from hearth.core.ports.imports import SourceFailed
from hearth.net.outside.discord.api import (
    PATIENT,
    Api,
    Denied,
    Object,
    Patience,
    as_object,
    as_objects,
    for_each,
    pause,
)
from hearth.net.outside.discord.bot import can_read, find_bot, permissions_in
from hearth.net.outside.discord.downloads import download
from hearth.net.outside.discord.estimates import MESSAGES, PAGE, REACTIONS, VOTERS, Estimator
from hearth.net.outside.discord.failures import INVALID_FORM, NO_ACCESS
from hearth.net.outside.discord.reading import Reader, amount, emoji_in_path, id_of, read

PEOPLE_PAGE = 1000
"""Members or bans in one reply, which is Discord's maximum."""

PINS_PAGE = 50

_FORUMS = ChannelType.GUILD_FORUM, ChannelType.GUILD_MEDIA
_WITH_THREADS = ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT, *_FORUMS
_WITHOUT_MESSAGES = ChannelType.GUILD_CATEGORY, *_FORUMS
_CONTENT = "content", "attachments", "embeds", "components", "sticker_items", "poll"


class DiscordSource:
    """Implements the port `Source`. Several channels can be read at the same time."""

    def __init__(self, api: Api, guild_id: int, patience: Patience = PATIENT) -> None:
        self._api = api
        self._guild_id = guild_id
        self._patience = patience
        self._reader = Reader(api.site.files_url)
        self._guild: ForeignGuild | None = None
        self._member_count = 0
        self._permissions: dict[int, int] = {}
        """The bot's permissions in each channel, and in the guild under the key 0."""
        self._unreadable: set[int] = set()
        self._names: dict[int, str] = {}
        self._newest: dict[int, int] = {}
        """The last message of each channel and thread when it was listed, until it is read."""
        self._joined: dict[int, tuple[tuple[int, int], list[int]]] = {}
        """The members of threads, with the counts for which they hold."""
        self._listed_ms: dict[tuple[int, str], int] = {}
        """The latest archive time in each list of archived threads that was read to its end."""
        self._unread: dict[int, tuple[int, int]] = {}
        """The channel and archive time of each listed thread, until its messages are read."""
        self._losses: Counter[tuple[str, str]] = Counter()
        self._named: set[tuple[str, str]] = set()

    async def survey(self) -> Survey:
        """See the port. Long channels are estimated from samples."""
        guild = await self.guild()
        estimator = Estimator(self._api, guild.id)
        estimator.add_threads(await self._active_threads())

        async def sample(channel: ForeignChannel) -> None:
            async for page in self._threads_of(channel):
                estimator.add_threads(page)
            try:
                if channel.type not in _WITHOUT_MESSAGES:
                    await estimator.add_channel(channel.id)
            except Denied:
                self._lose_once("channel_unreadable", channel.name)

        await for_each(self._readable(guild), sample)
        if not self._permissions[0] & P.ADMINISTRATOR:
            self._lose_once("channels_maybe_hidden")
        self._may_read_bans()
        survey = await estimator.survey(guild, self._member_count)
        survey.losses = self.take_losses()
        self._named.clear()
        return survey

    async def guild(self) -> ForeignGuild:
        """See the port. The bot's intents and permissions are checked each time."""
        api = self._api
        bot = await find_bot(api)
        api.patience = self._patience  # Until here, a mistyped address fails at once.
        bot.require_intents()
        try:
            found = await api.one("/guilds/{}", self._guild_id, with_counts="true")
            channels = await api.many("/guilds/{}/channels", self._guild_id)
            member = await api.one("/guilds/{}/members/{}", self._guild_id, bot.id)
        except Denied:
            raise SourceFailed("bot_not_in_community", bot.name) from None
        guild = self._guild = self._reader.guild(found, channels)
        if guild.id != self._guild_id:
            raise SourceFailed("source_strange")
        self._member_count = amount(found, "approximate_member_count")
        roles = self._reader.member(member).roles
        self._permissions = {c.id: permissions_in(guild, c, bot.id, roles) for c in guild.channels}
        self._permissions[0] = permissions_in(guild, None, bot.id, roles)
        self._unreadable = {
            c.id for c in guild.channels if not can_read(c, self._permissions[c.id])
        }
        for each in channels:
            self._note(each)
        for each in guild.channels:
            if each.id in self._unreadable and each.type != ChannelType.GUILD_CATEGORY:
                self._lose_once("channel_unreadable", each.name)
        return guild

    async def threads(self) -> AsyncIterator[list[ForeignChannel]]:
        """See the port."""
        async for page in self._all_threads():
            await for_each(page, self._find_joined)
            threads = [self._reader.thread(each) for each in page]
            for thread in threads:
                thread.member_ids = self._joined[thread.id][1]
            yield threads

    async def members(self) -> AsyncIterator[list[ForeignMember]]:
        """See the port."""
        fetch = partial(self._api.many, "/guilds/{}/members", self._guild_id, limit=PEOPLE_PAGE)
        try:
            async for page in _ascending(fetch, _user_id):
                yield [self._reader.member(each) for each in page]
        except Denied:
            await self.guild()  # This names the cause.
            raise SourceFailed("members_intent_missing") from None

    async def bans(self) -> AsyncIterator[list[ForeignBan]]:
        """See the port."""
        await self._known()
        if not self._may_read_bans():
            return
        fetch = partial(self._api.many, "/guilds/{}/bans", self._guild_id, limit=PEOPLE_PAGE)
        try:
            async for page in _ascending(fetch, _user_id):
                yield [self._reader.ban(each) for each in page]
        except Denied:
            self._lose_once("bans_unreadable")
        except SourceFailed as failure:
            if failure.reason != "two_factor_required":
                raise
            self._lose_once(failure.reason)

    async def messages(self, channel_id: int, after: int) -> AsyncIterator[list[ForeignMessage]]:
        """See the port. A channel that had no news when it was just listed costs no request."""
        guild = await self._known()
        listed = self._newest.pop(channel_id, None)
        if listed is not None and listed <= after:
            self._unread.pop(channel_id, None)
            return
        if channel_id in self._unreadable:
            return
        if any(c.id == channel_id and c.type in _WITHOUT_MESSAGES for c in guild.channels):
            return
        pins: dict[int, str] = {}
        try:
            while page := await self._page(channel_id, after):
                after = id_of(page[-1])
                if not pins and any(each.get("pinned") for each in page):
                    pins = await self._pin_times(channel_id)
                if messages := await self._completed(channel_id, page):
                    for message in messages:
                        message.pinned_at = pins.get(message.id)
                    yield messages
                if len(page) < PAGE and listed is not None and listed <= after:
                    break
            self._unread.pop(channel_id, None)
            if page is None and listed is not None:
                await self.guild()  # If the bot has just lost the history, this names the loss.
        except Denied as denied:
            if denied.code == INVALID_FORM:
                raise SourceFailed("source_strange", f"code {denied.code}") from None
            await self.guild()  # A bot that was removed stops the import, and loses nothing.
            reason = "channel_gone" if denied.status == 404 else "channel_unreadable"
            self._lose_once(reason, self._names.get(channel_id, str(channel_id)))

    def file(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        """See the port. A link that has expired is renewed."""
        return download(self._api, url, most_bytes)

    def take_losses(self) -> list[Loss]:
        """See the port."""
        losses, self._losses = self._losses, Counter()
        return [Loss(reason=key[0], subject=key[1], count=count) for key, count in losses.items()]

    async def close(self) -> None:
        """See the port."""
        await self._api.close()

    async def _known(self) -> ForeignGuild:
        return self._guild or await self.guild()

    def _readable(self, guild: ForeignGuild) -> list[ForeignChannel]:
        return [each for each in guild.channels if each.id not in self._unreadable]

    def _note(self, channel: Object) -> None:
        self._names[id_of(channel)] = str(channel.get("name"))
        if newest := amount(channel, "last_message_id"):
            self._newest[id_of(channel)] = newest

    def _lose_once(self, reason: str, subject: str = "") -> None:
        """Name a loss that every round of following would find again."""
        if (reason, subject) not in self._named:
            self._named.add((reason, subject))
            self._losses[reason, subject] += 1

    def _may_read_bans(self) -> bool:
        if not self._permissions[0] & P.BAN_MEMBERS:
            self._lose_once("bans_unreadable")
        return bool(self._permissions[0] & P.BAN_MEMBERS)

    # Threads

    async def _all_threads(self) -> AsyncIterator[list[Object]]:
        """Yield each thread once, also if it is archived or opened while the lists are read."""
        seen: set[int] = set()
        async for page in self._thread_lists(await self._known()):
            new = {id_of(each): each for each in page if id_of(each) not in seen}
            seen.update(new)
            for each in new.values():
                self._note(each)
            if new:
                yield list(new.values())

    async def _thread_lists(self, guild: ForeignGuild) -> AsyncIterator[list[Object]]:
        yield await self._active_threads()
        for channel in self._readable(guild):
            async for page in self._threads_of(channel):
                yield page
        yield await self._active_threads()

    async def _active_threads(self) -> list[Object]:
        try:
            found = await self._api.one("/guilds/{}/threads/active", self._guild_id)
        except Denied:
            raise SourceFailed("bot_not_in_community") from None
        threads = as_objects(found.get("threads"))
        return [each for each in threads if amount(each, "parent_id") not in self._unreadable]

    async def _threads_of(self, channel: ForeignChannel) -> AsyncIterator[list[Object]]:
        """Yield the archived threads of a channel, public and private ones."""
        kinds = ["public"] if channel.type in _WITH_THREADS else []
        if channel.type == ChannelType.GUILD_TEXT:
            if self._permissions[channel.id] & P.MANAGE_THREADS:
                kinds.append("private")
            else:
                self._lose_once("private_threads_unreadable", channel.name)
        try:
            for kind in kinds:
                async for page in self._archived_threads(channel.id, kind):
                    yield page
        except Denied:
            self._lose_once("threads_unreadable", channel.name)
        except SourceFailed as failure:
            if failure.reason != "two_factor_required":
                raise
            self._lose_once(failure.reason, channel.name)

    async def _archived_threads(self, channel_id: int, kind: str) -> AsyncIterator[list[Object]]:
        """Yield archived threads, the latest first, down to those that earlier rounds have read."""
        latest_ms = read_ms = self._listed_ms.get((channel_id, kind), 0)
        if read_ms:
            read_ms = min([read_ms, *(ms for id, ms in self._unread.values() if id == channel_id)])
        route, query = f"/channels/{{}}/threads/archived/{kind}", dict[str, str]()
        pauses = iter(self._patience.pauses_s)
        while True:
            found = await self._api.one(route, channel_id, limit=PAGE, **query)
            page = as_objects(found.get("threads"))
            times = [as_object(t.get("thread_metadata")).get("archive_timestamp") for t in page]
            times_ms = [moment(each) or 0 for each in times]
            latest_ms = max([latest_ms, *times_ms])
            for thread, at_ms in zip(page, times_ms, strict=True):
                self._unread[id_of(thread)] = channel_id, at_ms
            yield page
            if not found.get("has_more") or (page and times_ms[-1] < read_ms):
                self._listed_ms[channel_id, kind] = latest_ms
                return
            # `before` leaves its own time out, and further threads can have the time of the last.
            before = next((t for t in reversed(times) if t != times[-1]), times and times[-1])
            if not before or before == query.get("before"):
                await pause(pauses, SourceFailed("pages_missing", self._names[channel_id]))
            else:
                query, pauses = {"before": str(before)}, iter(self._patience.pauses_s)

    async def _find_joined(self, thread: Object) -> None:
        thread_id, count = id_of(thread), amount(thread, "member_count")
        counts = count, amount(thread, "last_message_id")
        if thread_id in self._joined and self._joined[thread_id][0] == counts:
            return
        fetch = partial(
            self._api.many, "/channels/{}/thread-members", thread_id, with_member="true", limit=PAGE
        )
        key, joined = partial(id_of, key="user_id"), list[int]()
        try:
            async for page in _ascending(fetch, key, count):
                joined += map(key, page)
        except Denied:
            self._lose_once("thread_members_unreadable", self._names[thread_id])
        self._joined[thread_id] = counts, joined

    # Messages

    async def _page(self, channel_id: int, after: int) -> list[Object] | None:
        """Return the next messages in ascending order, or None if the channel shows none at all.

        An empty page alone proves no end. The newest message tells whether more must come.
        """
        pauses, empty = iter(self._patience.pauses_s), 0
        while True:
            found = await self._api.many(MESSAGES, channel_id, after=after, limit=PAGE)
            if page := sorted((each for each in found if id_of(each) > after), key=id_of):
                return page
            newest = await self._api.many(MESSAGES, channel_id, limit=1)
            if not newest:
                empty += 1
                if empty == 2:
                    return None
            elif id_of(newest[0]) <= after:
                return []
            else:
                await pause(pauses, SourceFailed("pages_missing", self._names.get(channel_id, "")))

    async def _pin_times(self, channel_id: int) -> dict[int, str]:
        """Return when each pinned message was pinned. Messages only say that they are."""
        times, query = dict[int, str](), dict[str, str]()
        while True:
            found = await self._api.one(f"{MESSAGES}/pins", channel_id, limit=PINS_PAGE, **query)
            known = len(times)
            for pin in as_objects(found.get("items")):
                query["before"] = str(pin.get("pinned_at"))
                times[id_of(as_object(pin.get("message")))] = query["before"]
            if not found.get("has_more") or len(times) == known:
                return times

    async def _completed(self, channel_id: int, page: list[Object]) -> list[ForeignMessage]:
        """Return the messages of a page with the people who have reacted and voted."""
        if any(map(_is_blank, page)):  # The intent can be turned off during an import.
            (await find_bot(self._api)).require_intents()
        messages: list[ForeignMessage] = []
        for found in page:
            try:
                message = self._reader.message(found, channel_id)
            except SourceFailed:
                self._losses["message_strange", self._names.get(channel_id, "")] += 1
                continue
            await self._add_reactors(channel_id, message, found)
            await self._add_voters(channel_id, message)
            messages.append(message)
        return messages

    async def _add_reactors(self, channel_id: int, message: ForeignMessage, found: Object) -> None:
        for reaction, raw in zip(
            message.reactions, as_objects(found.get("reactions")), strict=True
        ):
            bursts = amount(as_object(raw.get("count_details") or {}), "burst")
            parts = channel_id, message.id, emoji_in_path(reaction.emoji)
            users: dict[int, ForeignUser] = {}
            for kind, count in enumerate((reaction.count - bursts, bursts)):
                fetch = partial(self._api.many, REACTIONS, *parts, type=kind, limit=PAGE)
                users |= {each.id: each for each in await self._users(channel_id, fetch, count)}
            reaction.users = list(users.values())

    async def _add_voters(self, channel_id: int, message: ForeignMessage) -> None:
        if message.poll is None:
            return

        async def fetch(answer_id: int, **query: int) -> list[Object]:
            parts = channel_id, message.id, answer_id
            found = await self._api.one(VOTERS, *parts, **query)
            return as_objects(found.get("users"))

        # A poll without results has votes that nobody has counted yet.
        results = as_object(message.poll.get("results") or {})
        counts = {id_of(c): amount(c, "count") for c in as_objects(results.get("answer_counts"))}
        for answer in as_objects(message.poll.get("answers")):
            answer_id = read(int, answer.get("answer_id"))
            count = counts.get(answer_id, 0) if results else None
            if voters := await self._users(
                channel_id, partial(fetch, answer_id, limit=PAGE), count
            ):
                message.voters[answer_id] = voters

    async def _users(self, channel_id: int, fetch: "Fetch", count: int | None) -> list[ForeignUser]:
        """Return the people behind one emoji or answer. Discord refuses some old emojis."""
        pages = _ascending(fetch, id_of, count)
        try:
            return [self._reader.user(each) async for page in pages for each in page]
        except Denied as denied:
            if denied.code in NO_ACCESS:
                raise  # The page stays unread, so a later run brings it with its reactions.
            self._losses["reactors_unreadable", self._names.get(channel_id, "")] += 1
            return []


Fetch = Callable[..., Awaitable[list[Object]]]
"""Return the page of a list that follows the ID `after`."""


async def _ascending(
    fetch: Fetch, key: Callable[[Object], int], expected: int | None = None
) -> AsyncIterator[list[Object]]:
    """Yield all pages of a list. It ends with `expected` entries, or else with two empty pages."""
    after = count = empty = 0
    while expected != 0 and empty < 2:
        found = await fetch(after=after)
        page = [each for each in found if key(each) > after]
        if not page:
            empty += 1
            continue
        yield page
        after, count, empty = max(map(key, page)), count + len(page), 0
        # Discord stops counting the members of a thread at 50.
        if expected is not None and count >= expected and len(page) < PAGE:
            return


def _user_id(found: Object) -> int:
    return id_of(as_object(found.get("user")))


def _is_blank(message: Object) -> bool:
    """Return whether a message of a person has nothing to show."""
    shown = any(message.get(key) for key in (*_CONTENT, "message_snapshots"))
    return message.get("type") in (0, 19) and not shown
