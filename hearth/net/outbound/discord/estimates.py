"""Estimates the size and duration of an import from a few pages of each channel."""

from contextlib import suppress
from math import ceil

from msgspec import Struct

from hearth.core.imports.foreign import ForeignEmoji, ForeignGuild, SourceSurvey
from hearth.core.imports.ports import ImportSourceError
from hearth.net.outbound.discord.api import (
    DiscordApi,
    DiscordRejectedError,
    JsonObject,
    as_object,
    as_objects,
)
from hearth.net.outbound.discord.parsing import format_emoji_param, get_id, get_int, parse_as

MESSAGES_ROUTE = "/channels/{}/messages"
REACTIONS_ROUTE = "/channels/{}/messages/{}/reactions/{}"
VOTERS_ROUTE = "/channels/{}/polls/{}/answers/{}"

PAGE_SIZE = 100
"""Messages, threads or users in one response, which is Discord's maximum."""

SAMPLE_PAGES = 6
"""Pages sampled from a long channel, evenly spaced in time."""

FILE_BYTES_PER_S = 10e6
"""The assumed bandwidth."""


class MessageSample(Struct):
    """Totals over a sample of messages."""

    messages: int = 0
    text_bytes: int = 0
    files: int = 0
    file_bytes: int = 0
    reactions: int = 0
    answers: int = 0
    """Each reaction and poll answer costs one request to list its users."""

    def add(self, message: JsonObject) -> None:
        """Count a message."""
        files = as_objects(message.get("attachments"))
        self.messages += 1
        self.text_bytes += len(str(message.get("content")).encode())
        self.files += len(files)
        self.file_bytes += sum(get_int(file, "size") for file in files)
        self.reactions += len(as_objects(message.get("reactions")))
        self.answers += len(as_objects(as_object(message.get("poll") or {}).get("answers")))


class ImportEstimator:
    """Collects samples of one guild."""

    def __init__(self, api: DiscordApi, guild_id: int) -> None:
        self._api = api
        self._guild_id = guild_id
        self._counts: dict[int, float] = {}
        self._samples: dict[int, MessageSample] = {}
        self._total = MessageSample()
        self._estimated: list[int] = []
        self._threads: set[int] = set()
        self._probes: dict[str, tuple[int | str, ...]] = {}
        """A sample request for each additional route, used to discover its rate limit."""

    def add_threads(self, threads: list[JsonObject]) -> None:
        """Count threads. Their `message_count` excludes the first message."""
        for thread in threads:
            self._threads.add(get_id(thread))
            self._counts[get_id(thread)] = get_int(thread, "message_count") + 1

    async def add_channel(self, channel_id: int) -> None:
        """Count a short channel, or estimate a long one. Raises `DiscordRejectedError`."""
        seen: set[int] = set()
        sample = self._samples[channel_id] = MessageSample()

        async def read(**query: int) -> list[int]:
            page = await self._api.get_list(MESSAGES_ROUTE, channel_id, limit=PAGE_SIZE, **query)
            for message in page:
                if get_id(message) not in seen:
                    seen.add(get_id(message))
                    sample.add(message)
                    self._total.add(message)
                    self._record_probes(channel_id, message)
            return sorted(map(get_id, page))

        latest = await read()
        earliest = await read(after=0) if len(latest) == PAGE_SIZE else []
        self._counts[channel_id] = len(seen)
        if not earliest or earliest[-1] >= latest[0]:
            return
        # IDs are timestamps, so each page gives the message density for its part of the gap.
        first, step = earliest[-1], (latest[0] - earliest[-1]) // SAMPLE_PAGES + 1
        for start in range(first, latest[0], step):
            end = min(start + step, latest[0] - 1)
            ids = await read(after=start)
            inside = sum(message <= end for message in ids)
            scale = (end - start) / max(ids[-1] - start, 1) if inside == PAGE_SIZE else 1
            self._counts[channel_id] += inside * scale
        self._estimated.append(channel_id)

    async def survey(self, guild: ForeignGuild, members: int) -> SourceSurvey:
        """Return the estimate for all that was added."""
        if self._estimated:
            with suppress(DiscordRejectedError, ImportSourceError):
                await self._calibrate_with_search()
        for route, parts in self._probes.items():
            with suppress(DiscordRejectedError):
                await (self._api.get_list if route == REACTIONS_ROUTE else self._api.get_object)(
                    route, *parts, limit=1
                )
        text_bytes = files = file_bytes = 0.0
        requests = {
            MESSAGES_ROUTE: len(self._threads) + 2.0 * len(guild.channels),
            REACTIONS_ROUTE: 0.0,
            VOTERS_ROUTE: 0.0,
        }
        for channel_id, count in self._counts.items():
            sample = self._samples.get(channel_id, self._total)
            share = count / max(sample.messages, 1)
            text_bytes += sample.text_bytes * share
            files += sample.files * share
            file_bytes += sample.file_bytes * share
            requests[MESSAGES_ROUTE] += ceil(count / PAGE_SIZE)
            requests[REACTIONS_ROUTE] += sample.reactions * share
            requests[VOTERS_ROUTE] += sample.answers * share
        requests_s = sum(
            count * max(self._api.latency_s, self._api.rate_limiter.interval_s(f"GET {route}"))
            for route, count in requests.items()
        )
        files_s = (files + members) * self._api.latency_s + file_bytes / FILE_BYTES_PER_S
        return SourceSurvey(
            guild=guild,
            threads=len(self._threads),
            members=members,
            messages={channel_id: round(count) for channel_id, count in self._counts.items()},
            message_bytes=round(text_bytes),
            files=round(files),
            file_bytes=round(file_bytes),
            exact=False,
            waiting_s=requests_s + files_s,
        )

    def _record_probes(self, channel_id: int, message: JsonObject) -> None:
        for reaction in as_objects(message.get("reactions"))[:1]:
            with suppress(ImportSourceError):
                emoji = format_emoji_param(parse_as(ForeignEmoji, reaction.get("emoji")))
                self._probes[REACTIONS_ROUTE] = channel_id, get_id(message), emoji
        for answer in as_objects(as_object(message.get("poll") or {}).get("answers"))[:1]:
            self._probes[VOTERS_ROUTE] = channel_id, get_id(message), get_int(answer, "answer_id")

    async def _calibrate_with_search(self) -> None:
        """Scale the estimates so that all counts add up to the search API's total."""
        route = "/guilds/{}/messages/search"
        response = await self._api.get_object(route, self._guild_id, limit=1, include_nsfw="true")
        guessed = sum(self._counts[item] for item in self._estimated)
        left = get_int(response, "total_results") - (sum(self._counts.values()) - guessed)
        seen = sum(self._samples[item].messages for item in self._estimated)
        # A much smaller total means that the search index is incomplete or caps its count.
        if left >= max(seen, guessed / 4) and not response.get("doing_deep_historical_index"):
            for item in self._estimated:
                self._counts[item] *= left / guessed
