"""Estimates the size and duration of an import from a few pages of each channel."""

from contextlib import suppress
from math import ceil

from msgspec import Struct

from hearth.core.imports.foreign import ForeignEmoji, ForeignGuild, Survey
from hearth.core.ports.imports import SourceFailed
from hearth.net.outside.discord.api import Api, Denied, Object, as_object, as_objects
from hearth.net.outside.discord.reading import amount, emoji_in_path, id_of, read

MESSAGES = "/channels/{}/messages"
REACTIONS = "/channels/{}/messages/{}/reactions/{}"
VOTERS = "/channels/{}/polls/{}/answers/{}"

PAGE = 100
"""Messages, threads or users in one reply, which is Discord's maximum."""

SAMPLES = 6
"""Pages that are read from the history of a long channel, at equal distances in time."""

FILE_BYTES_PER_S = 10e6
"""The assumed bandwidth."""


class Sample(Struct):
    """The sums over some messages."""

    messages: int = 0
    text_bytes: int = 0
    files: int = 0
    file_bytes: int = 0
    reactions: int = 0
    answers: int = 0
    """Each reaction and each answer of a poll costs a request for the people behind it."""

    def add(self, message: Object) -> None:
        """Count a message."""
        files = as_objects(message.get("attachments"))
        self.messages += 1
        self.text_bytes += len(str(message.get("content")).encode())
        self.files += len(files)
        self.file_bytes += sum(amount(each, "size") for each in files)
        self.reactions += len(as_objects(message.get("reactions")))
        self.answers += len(as_objects(as_object(message.get("poll") or {}).get("answers")))


class Estimator:
    """Collects samples of one guild."""

    def __init__(self, api: Api, guild_id: int) -> None:
        self._api = api
        self._guild_id = guild_id
        self._counts: dict[int, float] = {}
        self._samples: dict[int, Sample] = {}
        self._everywhere = Sample()
        self._guessed: list[int] = []
        self._threads: set[int] = set()
        self._probes: dict[str, tuple[int | str, ...]] = {}
        """A valid request for each further route, whose reply tells that route's rate limit."""

    def add_threads(self, threads: list[Object]) -> None:
        """Count threads. Each knows the number of its messages, but for the first one."""
        for each in threads:
            self._threads.add(id_of(each))
            self._counts[id_of(each)] = amount(each, "message_count") + 1

    async def add_channel(self, channel_id: int) -> None:
        """Count a short channel, or estimate a long one. Raises `Denied`."""
        seen: set[int] = set()
        sample = self._samples[channel_id] = Sample()

        async def read(**query: int) -> list[int]:
            page = await self._api.many(MESSAGES, channel_id, limit=PAGE, **query)
            for each in page:
                if id_of(each) not in seen:
                    seen.add(id_of(each))
                    sample.add(each)
                    self._everywhere.add(each)
                    self._note_probes(channel_id, each)
            return sorted(map(id_of, page))

        latest = await read()
        earliest = await read(after=0) if len(latest) == PAGE else []
        self._counts[channel_id] = len(seen)
        if not earliest or earliest[-1] >= latest[0]:
            return
        # IDs are times. A page tells how densely the messages lie in its part of the gap.
        first, step = earliest[-1], (latest[0] - earliest[-1]) // SAMPLES + 1
        for start in range(first, latest[0], step):
            end = min(start + step, latest[0] - 1)
            ids = await read(after=start)
            inside = sum(each <= end for each in ids)
            stretch = (end - start) / max(ids[-1] - start, 1) if inside == PAGE else 1
            self._counts[channel_id] += inside * stretch
        self._guessed.append(channel_id)

    async def survey(self, guild: ForeignGuild, members: int) -> Survey:
        """Return the estimate for all that was added."""
        if self._guessed:
            with suppress(Denied, SourceFailed):
                await self._fit_to_search()
        for route, parts in self._probes.items():
            with suppress(Denied):
                await (self._api.many if route == REACTIONS else self._api.one)(
                    route, *parts, limit=1
                )
        text_bytes = files = file_bytes = 0.0
        requests = {
            MESSAGES: len(self._threads) + 2.0 * len(guild.channels),
            REACTIONS: 0.0,
            VOTERS: 0.0,
        }
        for channel_id, count in self._counts.items():
            sample = self._samples.get(channel_id, self._everywhere)
            share = count / max(sample.messages, 1)
            text_bytes += sample.text_bytes * share
            files += sample.files * share
            file_bytes += sample.file_bytes * share
            requests[MESSAGES] += ceil(count / PAGE)
            requests[REACTIONS] += sample.reactions * share
            requests[VOTERS] += sample.answers * share
        requests_s = sum(
            count * max(self._api.latency_s, self._api.limits.interval_s(f"GET {route}"))
            for route, count in requests.items()
        )
        files_s = (files + members) * self._api.latency_s + file_bytes / FILE_BYTES_PER_S
        return Survey(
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

    def _note_probes(self, channel_id: int, message: Object) -> None:
        for reaction in as_objects(message.get("reactions"))[:1]:
            with suppress(SourceFailed):
                emoji = emoji_in_path(read(ForeignEmoji, reaction.get("emoji")))
                self._probes[REACTIONS] = channel_id, id_of(message), emoji
        for answer in as_objects(as_object(message.get("poll") or {}).get("answers"))[:1]:
            self._probes[VOTERS] = channel_id, id_of(message), amount(answer, "answer_id")

    async def _fit_to_search(self) -> None:
        """Scale the guesses so that all counts add up to the total that the search knows."""
        route = "/guilds/{}/messages/search"
        found = await self._api.one(route, self._guild_id, limit=1, include_nsfw="true")
        guessed = sum(self._counts[each] for each in self._guessed)
        left = amount(found, "total_results") - (sum(self._counts.values()) - guessed)
        seen = sum(self._samples[each].messages for each in self._guessed)
        # A total that is far too small comes from an index that is not complete, or stops counting.
        if left >= max(seen, guessed / 4) and not found.get("doing_deep_historical_index"):
            for each in self._guessed:
                self._counts[each] *= left / guessed
