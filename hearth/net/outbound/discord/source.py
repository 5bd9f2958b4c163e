"""The import source for a live guild on Discord or another Hearth server."""

from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial

from hearth.core.guilds.channels import ChannelType
from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ForeignUser,
    ImportLoss,
    SourceSurvey,
)
from hearth.core.imports.ports import ImportSourceError
from hearth.core.imports.sanitize import as_timestamp_ms
from hearth.core.permissions import P
from hearth.net.outbound.discord.api import (
    BACKGROUND_RETRIES,
    DiscordApi,
    DiscordRejectedError,
    DiscordRetryPolicy,
    JsonObject,
    as_object,
    as_objects,
    backoff_or_raise,
    run_concurrently,
)
from hearth.net.outbound.discord.bot import can_read, compute_source_permissions, fetch_bot
from hearth.net.outbound.discord.downloads import download
from hearth.net.outbound.discord.errors import INVALID_FORM, NO_ACCESS_CODES
from hearth.net.outbound.discord.estimates import (
    MESSAGES_ROUTE,
    PAGE_SIZE,
    REACTIONS_ROUTE,
    VOTERS_ROUTE,
    ImportEstimator,
)
from hearth.net.outbound.discord.parsing import (
    DiscordParser,
    format_emoji_param,
    get_id,
    get_int,
    parse_as,
)

MEMBER_PAGE_SIZE = 1000
"""Members or bans in one response, which is Discord's maximum."""

PIN_PAGE_SIZE = 50

_FORUMS = ChannelType.GUILD_FORUM, ChannelType.GUILD_MEDIA
_WITH_THREADS = ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT, *_FORUMS
_WITHOUT_MESSAGES = ChannelType.GUILD_CATEGORY, *_FORUMS
_CONTENT_FIELDS = "content", "attachments", "embeds", "components", "sticker_items", "poll"


class DiscordSource:
    """Implements `ImportSource`. Channels can be read concurrently."""

    def __init__(
        self, api: DiscordApi, guild_id: int, retry_policy: DiscordRetryPolicy = BACKGROUND_RETRIES
    ) -> None:
        self._api = api
        self._guild_id = guild_id
        self._retry_policy = retry_policy
        self._parser = DiscordParser(api.site.files_url)
        self._guild: ForeignGuild | None = None
        self._member_count = 0
        self.bot_id = self._application_id = 0
        self._bot_roles: list[int] = []
        self._permissions: dict[int, int] = {}
        """The bot's permissions in each channel, and in the guild under the key 0."""
        self._unreadable: set[int] = set()
        self._names: dict[int, str] = {}
        self._newest: dict[int, int] = {}
        """The last message of each channel and thread when it was listed, until it is read."""
        self._thread_members: dict[int, tuple[tuple[int, int], list[int]]] = {}
        """Cached thread members, with the counts that validate each entry."""
        self._listed_ms: dict[tuple[int, str], int] = {}
        """The latest archive time in each list of archived threads that was read to its end."""
        self._unread: dict[int, tuple[int, int]] = {}
        """The channel and archive time of each listed thread, until its messages are read."""
        self._losses: Counter[tuple[str, str]] = Counter()
        self._reported: set[tuple[str, str]] = set()

    async def survey(self) -> SourceSurvey:
        """Survey the guild. Long channels are estimated from samples."""
        guild = await self.get_guild()
        estimator = ImportEstimator(self._api, guild.id)
        estimator.add_threads(await self._active_threads())

        async def sample(channel: ForeignChannel) -> None:
            async for page in self._channel_threads(channel):
                estimator.add_threads(page)
            try:
                if channel.type not in _WITHOUT_MESSAGES:
                    await estimator.add_channel(channel.id)
            except DiscordRejectedError:
                self._report_loss_once("channel_unreadable", channel.name)

        await run_concurrently(self._readable_channels(guild), sample)
        if not self._permissions[0] & P.ADMINISTRATOR:
            self._report_loss_once("channels_maybe_hidden")
        self._can_read_bans()
        self._report_loss_once("bot_settings_left_out")
        if any(role.tags.get("bot_id") not in (None, str(self.bot_id)) for role in guild.roles):
            self._report_loss_once("command_permissions_left_out")
        survey = await estimator.survey(guild, self._member_count)
        survey.losses = self.take_losses()
        self._reported.clear()
        return survey

    async def get_guild(self) -> ForeignGuild:
        """Fetch the guild, rechecking the bot's intents and permissions."""
        api = self._api
        bot = await fetch_bot(api)
        api.retry_policy = self._retry_policy  # Up to here, a mistyped URL fails fast.
        bot.require_intents()
        try:
            data = await api.get_object("/guilds/{}", self._guild_id, with_counts="true")
            channels = await api.get_list("/guilds/{}/channels", self._guild_id)
            member = await api.get_object("/guilds/{}/members/{}", self._guild_id, bot.id)
        except DiscordRejectedError:
            raise ImportSourceError("bot_not_in_community", bot.name) from None
        guild = self._guild = self._parser.parse_guild(data, channels)
        if guild.id != self._guild_id:
            raise ImportSourceError("source_strange")
        self._member_count = get_int(data, "approximate_member_count")
        roles = self._parser.parse_member(member).roles
        self.bot_id, self._application_id, self._bot_roles = bot.id, bot.application_id, roles
        self._permissions = {
            c.id: compute_source_permissions(guild, c, bot.id, roles) for c in guild.channels
        }
        self._permissions[0] = compute_source_permissions(guild, None, bot.id, roles)
        self._unreadable = {
            c.id for c in guild.channels if not can_read(c, self._permissions[c.id])
        }
        for channel in channels:
            self._cache_channel(channel)
        for channel in guild.channels:
            if channel.id in self._unreadable and channel.type != ChannelType.GUILD_CATEGORY:
                self._report_loss_once("channel_unreadable", channel.name)
        return guild

    async def iter_threads(self) -> AsyncIterator[list[ForeignChannel]]:
        async for page in self._all_threads():
            await run_concurrently(page, self._fetch_thread_members)
            threads = [self._parser.parse_thread(foreign_thread) for foreign_thread in page]
            for thread in threads:
                thread.member_ids = self._thread_members[thread.id][1]
            yield threads

    async def iter_members(self) -> AsyncIterator[list[ForeignMember]]:
        fetch = partial(
            self._api.get_list, "/guilds/{}/members", self._guild_id, limit=MEMBER_PAGE_SIZE
        )
        try:
            async for page in paginate(fetch, get_user_id):
                yield [self._parser.parse_member(member) for member in page]
        except DiscordRejectedError:
            await self.get_guild()  # Raises a more specific error if there is one.
            raise ImportSourceError("members_intent_missing") from None

    async def iter_bans(self) -> AsyncIterator[list[ForeignBan]]:
        await self.get_cached_guild()
        if not self._can_read_bans():
            return
        fetch = partial(
            self._api.get_list, "/guilds/{}/bans", self._guild_id, limit=MEMBER_PAGE_SIZE
        )
        try:
            async for page in paginate(fetch, get_user_id):
                yield [self._parser.parse_ban(ban) for ban in page]
        except DiscordRejectedError:
            self._report_loss_once("bans_unreadable")
        except ImportSourceError as failure:
            if failure.reason != "two_factor_required":
                raise
            self._report_loss_once(failure.reason)

    async def iter_messages(
        self, channel_id: int, after: int
    ) -> AsyncIterator[list[ForeignMessage]]:
        """Yield message pages. A channel that was just listed as unchanged costs no request."""
        guild = await self.get_cached_guild()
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
            while page := await self._fetch_page(channel_id, after):
                after = get_id(page[-1])
                if not pins and any(other.get("pinned") for other in page):
                    pins = await self._fetch_pin_times(channel_id)
                if messages := await self._parse_page(channel_id, page):
                    for message in messages:
                        message.pinned_at = pins.get(message.id)
                    yield messages
                if len(page) < PAGE_SIZE and listed is not None and listed <= after:
                    break
            self._unread.pop(channel_id, None)
            if page is None and listed is not None:
                await self.get_guild()  # Records a loss if the bot just lost history access.
        except DiscordRejectedError as denied:
            if denied.code == INVALID_FORM:
                raise ImportSourceError("source_strange", f"code {denied.code}") from None
            await self.get_guild()  # Stops the import without losses if the bot was removed.
            reason = "channel_gone" if denied.status == 404 else "channel_unreadable"
            self._report_loss_once(reason, self._names.get(channel_id, str(channel_id)))

    def read_file(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        """Stream a file, refreshing its URL if it has expired."""
        return download(self._api, url, max_bytes)

    def take_losses(self) -> list[ImportLoss]:
        losses, self._losses = self._losses, Counter()
        return [
            ImportLoss(reason=key[0], subject=key[1], count=count) for key, count in losses.items()
        ]

    async def close(self) -> None:
        await self._api.close()

    async def get_cached_guild(self) -> ForeignGuild:
        """Return the guild as it was last fetched."""
        return self._guild or await self.get_guild()

    def _readable_channels(self, guild: ForeignGuild) -> list[ForeignChannel]:
        return [channel for channel in guild.channels if channel.id not in self._unreadable]

    def _cache_channel(self, channel: JsonObject) -> None:
        self._names[get_id(channel)] = str(channel.get("name"))
        if newest := get_int(channel, "last_message_id"):
            self._newest[get_id(channel)] = newest

    def _report_loss_once(self, reason: str, subject: str = "") -> None:
        """Record a loss only once, since follow mode would find it again in every round."""
        if (reason, subject) not in self._reported:
            self._reported.add((reason, subject))
            self._losses[reason, subject] += 1

    def _can_read_bans(self) -> bool:
        if not self._permissions[0] & P.BAN_MEMBERS:
            self._report_loss_once("bans_unreadable")
        return bool(self._permissions[0] & P.BAN_MEMBERS)

    # Threads

    async def _all_threads(self) -> AsyncIterator[list[JsonObject]]:
        """Yield each thread once, even if it is archived or opened while the lists are read."""
        seen: set[int] = set()
        async for page in self._thread_lists(await self.get_cached_guild()):
            new = {get_id(thread): thread for thread in page if get_id(thread) not in seen}
            seen.update(new)
            for thread in new.values():
                self._cache_channel(thread)
            if new:
                yield list(new.values())

    async def _thread_lists(self, guild: ForeignGuild) -> AsyncIterator[list[JsonObject]]:
        yield await self._active_threads()
        for channel in self._readable_channels(guild):
            async for page in self._channel_threads(channel):
                yield page
        yield await self._active_threads()

    async def _active_threads(self) -> list[JsonObject]:
        try:
            data = await self._api.get_object("/guilds/{}/threads/active", self._guild_id)
        except DiscordRejectedError:
            raise ImportSourceError("bot_not_in_community") from None
        threads = as_objects(data.get("threads"))
        return [
            thread for thread in threads if get_int(thread, "parent_id") not in self._unreadable
        ]

    async def _channel_threads(self, channel: ForeignChannel) -> AsyncIterator[list[JsonObject]]:
        """Yield the archived threads of a channel, public and private ones."""
        kinds = ["public"] if channel.type in _WITH_THREADS else []
        if channel.type == ChannelType.GUILD_TEXT:
            if self._permissions[channel.id] & P.MANAGE_THREADS:
                kinds.append("private")
            else:
                self._report_loss_once("private_threads_unreadable", channel.name)
        try:
            for kind in kinds:
                async for page in self._archived_threads(channel.id, kind):
                    yield page
        except DiscordRejectedError:
            self._report_loss_once("threads_unreadable", channel.name)
        except ImportSourceError as failure:
            if failure.reason != "two_factor_required":
                raise
            self._report_loss_once(failure.reason, channel.name)

    async def _archived_threads(
        self, channel_id: int, kind: str
    ) -> AsyncIterator[list[JsonObject]]:
        """Yield archived threads, latest first, down to those that earlier rounds have read."""
        latest_ms = read_ms = self._listed_ms.get((channel_id, kind), 0)
        if read_ms:
            read_ms = min([read_ms, *(ms for id, ms in self._unread.values() if id == channel_id)])
        route, query = f"/channels/{{}}/threads/archived/{kind}", dict[str, str]()
        delays = iter(self._retry_policy.delays_s)
        while True:
            data = await self._api.get_object(route, channel_id, limit=PAGE_SIZE, **query)
            page = as_objects(data.get("threads"))
            times = [as_object(t.get("thread_metadata")).get("archive_timestamp") for t in page]
            times_ms = [as_timestamp_ms(time) or 0 for time in times]
            latest_ms = max([latest_ms, *times_ms])
            for thread, at_ms in zip(page, times_ms, strict=True):
                self._unread[get_id(thread)] = channel_id, at_ms
            yield page
            if not data.get("has_more") or (page and times_ms[-1] < read_ms):
                self._listed_ms[channel_id, kind] = latest_ms
                return
            # `before` is exclusive, and more threads may share the last one's timestamp.
            before = next((t for t in reversed(times) if t != times[-1]), times and times[-1])
            if not before or before == query.get("before"):
                await backoff_or_raise(
                    delays, ImportSourceError("pages_missing", self._names[channel_id])
                )
            else:
                query, delays = {"before": str(before)}, iter(self._retry_policy.delays_s)

    async def _fetch_thread_members(self, thread: JsonObject) -> None:
        thread_id, count = get_id(thread), get_int(thread, "member_count")
        counts = count, get_int(thread, "last_message_id")
        if thread_id in self._thread_members and self._thread_members[thread_id][0] == counts:
            return
        fetch = partial(
            self._api.get_list,
            "/channels/{}/thread-members",
            thread_id,
            with_member="true",
            limit=PAGE_SIZE,
        )
        key, joined = partial(get_id, key="user_id"), list[int]()
        try:
            async for page in paginate(fetch, key, count):
                joined += map(key, page)
        except DiscordRejectedError:
            self._report_loss_once("thread_members_unreadable", self._names[thread_id])
        self._thread_members[thread_id] = counts, joined

    # Messages

    async def _fetch_page(self, channel_id: int, after: int) -> list[JsonObject] | None:
        """Return the next messages in ascending order, or None if the channel appears empty.

        An empty page does not prove the end, so the newest message is checked too.
        """
        delays, empty = iter(self._retry_policy.delays_s), 0
        while True:
            data = await self._api.get_list(
                MESSAGES_ROUTE, channel_id, after=after, limit=PAGE_SIZE
            )
            if page := sorted((item for item in data if get_id(item) > after), key=get_id):
                return page
            newest = await self._api.get_list(MESSAGES_ROUTE, channel_id, limit=1)
            if not newest:
                empty += 1
                if empty == 2:
                    return None
            elif get_id(newest[0]) <= after:
                return []
            else:
                await backoff_or_raise(
                    delays, ImportSourceError("pages_missing", self._names.get(channel_id, ""))
                )

    async def _fetch_pin_times(self, channel_id: int) -> dict[int, str]:
        """Return when each pinned message was pinned. Messages only say that they are."""
        times, query = dict[int, str](), dict[str, str]()
        while True:
            data = await self._api.get_object(
                f"{MESSAGES_ROUTE}/pins", channel_id, limit=PIN_PAGE_SIZE, **query
            )
            known = len(times)
            for pin in as_objects(data.get("items")):
                query["before"] = str(pin.get("pinned_at"))
                times[get_id(as_object(pin.get("message")))] = query["before"]
            if not data.get("has_more") or len(times) == known:
                return times

    async def _parse_page(
        self, channel_id: int, page: list[JsonObject], *, with_marks: bool = True
    ) -> list[ForeignMessage]:
        """Return the messages of a page with the users who have reacted and voted."""
        if any(map(_is_blank, page)):  # The intent can be turned off during an import.
            (await fetch_bot(self._api)).require_intents()
        messages: list[ForeignMessage] = []
        for data in page:
            try:
                message = self._parser.parse_message(data, channel_id)
            except ImportSourceError:
                self._losses["message_strange", self._names.get(channel_id, "")] += 1
                continue
            if with_marks:
                await self._add_reactors(channel_id, message, data)
                await self._add_voters(channel_id, message)
            messages.append(message)
        return messages

    async def _add_reactors(
        self, channel_id: int, message: ForeignMessage, data: JsonObject
    ) -> None:
        for reaction, raw in zip(message.reactions, as_objects(data.get("reactions")), strict=True):
            bursts = get_int(as_object(raw.get("count_details") or {}), "burst")
            parts = channel_id, message.id, format_emoji_param(reaction.emoji)
            users: dict[int, ForeignUser] = {}
            for kind, count in enumerate((reaction.count - bursts, bursts)):
                fetch = partial(
                    self._api.get_list, REACTIONS_ROUTE, *parts, type=kind, limit=PAGE_SIZE
                )
                users |= {
                    user.id: user for user in await self._fetch_users(channel_id, fetch, count)
                }
            reaction.users = list(users.values())

    async def _add_voters(self, channel_id: int, message: ForeignMessage) -> None:
        if message.poll is None:
            return

        async def fetch(answer_id: int, **query: int) -> list[JsonObject]:
            parts = channel_id, message.id, answer_id
            data = await self._api.get_object(VOTERS_ROUTE, *parts, **query)
            return as_objects(data.get("users"))

        # A poll without results has votes that no one has counted yet.
        results = as_object(message.poll.get("results") or {})
        counts = {get_id(c): get_int(c, "count") for c in as_objects(results.get("answer_counts"))}
        for answer in as_objects(message.poll.get("answers")):
            answer_id = parse_as(int, answer.get("answer_id"))
            count = counts.get(answer_id, 0) if results else None
            if voters := await self._fetch_users(
                channel_id, partial(fetch, answer_id, limit=PAGE_SIZE), count
            ):
                message.voters[answer_id] = voters

    async def _fetch_users(
        self, channel_id: int, fetch: "Fetch", count: int | None
    ) -> list[ForeignUser]:
        """Fetch the users for one reaction or poll answer. Discord rejects some old emojis."""
        pages = paginate(fetch, get_id, count)
        try:
            return [self._parser.parse_user(user) async for page in pages for user in page]
        except DiscordRejectedError as denied:
            if denied.code in NO_ACCESS_CODES:
                raise  # Leave the page unread, so that a later run imports it with its reactions.
            self._losses["reactors_unreadable", self._names.get(channel_id, "")] += 1
            return []


Fetch = Callable[..., Awaitable[list[JsonObject]]]
"""Return the page of a list that follows the ID `after`."""


async def paginate(
    fetch: Fetch, key: Callable[[JsonObject], int], expected: int | None = None
) -> AsyncIterator[list[JsonObject]]:
    """Yield all pages of a list. It ends with `expected` entries, or else with two empty pages."""
    after = count = empty = 0
    while expected != 0 and empty < 2:
        data = await fetch(after=after)
        page = [item for item in data if key(item) > after]
        if not page:
            empty += 1
            continue
        yield page
        after, count, empty = max(map(key, page)), count + len(page), 0
        # Discord stops counting the members of a thread at 50.
        if expected is not None and count >= expected and len(page) < PAGE_SIZE:
            return


def get_user_id(data: JsonObject) -> int:
    """Return the user ID of a member or a ban."""
    return get_id(as_object(data.get("user")))


def _is_blank(message: JsonObject) -> bool:
    """Return whether a user's message has no visible content."""
    result = any(message.get(key) for key in (*_CONTENT_FIELDS, "message_snapshots"))
    return message.get("type") in (0, 19) and not result
