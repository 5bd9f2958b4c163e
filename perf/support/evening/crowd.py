"""Decides what the people of an evening do. Equal populations do exactly the same."""

import asyncio
import gc
import math
import random
import resource
import ssl
import time
from collections import defaultdict
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from ipaddress import IPv4Address
from itertools import cycle

from perf.support.evening.dataset import Community, Population, random_text
from perf.support.evening.page import Page, Recorder, wait_for
from perf.support.evening.wire import Link
from perf.support.harness import BenchmarkError
from perf.support.year_dataset import EMOJI

WATCHING_SHARE, PHONE_SHARE = 0.2, 0.4
RATES = {
    "type": WATCHING_SHARE / 60,
    "post": WATCHING_SHARE / 60,
    "react": WATCHING_SHARE / 120,
    "switch": WATCHING_SHARE / 60,
    "idle": WATCHING_SHARE / 600,
    "resume": PHONE_SHARE / 300,
    "reload": PHONE_SHARE / 1800,
}
"""Actions per second and person online. They are assumptions, which perf/README.md spells out."""

MENTION_SHARE = 0.05
RETURN_SHARE = 0.5
"""The share of switches that go back to the previous channel."""

CONCURRENT_LOGINS = 24
FIRST_ADDRESS = IPv4Address("127.1.0.1")


@dataclass(eq=False)
class Person:
    """A page, and the channels that it will have shown once its queued actions are done."""

    page: Page
    communities: list[Community]
    channel: str = ""
    previous: str = ""
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class Crowd:
    """The people of a population. Use `connect` or `assemble` to create one."""

    def __init__(self, people: list[Person], tasks: asyncio.TaskGroup, recorder: Recorder) -> None:
        self.people, self.recorder, self._tasks = people, recorder, tasks
        count = round(len(people) * WATCHING_SHARE)
        self._watchers, self._idlers = people[:count], people[count:]
        self._phones = [person for person in people if person.page.is_phone]
        self._audiences = defaultdict[str, set[Page]](set)
        self._rng = random.Random(1)
        self._pending = 0
        for person in people:
            for _ in range(2):
                person.previous, person.channel = person.channel, self._pick_channel(person)

    @property
    def received_bytes(self) -> int:
        return sum(person.page.link.received_bytes for person in self.people)

    @property
    def is_acting(self) -> bool:
        return self._pending > 0

    async def open_hidden_pages(self, concurrency: int) -> int:
        """Connect the people who don't watch, and return their number."""
        await self._run_each(self._idlers, concurrency, lambda p: p.page.load_idle(p.channel))
        return len(self._idlers)

    async def open_visible_pages(self, concurrency: int, *, browse: bool = False) -> int:
        """Load the watchers' pages, and return their number. `browse` visits two channels."""

        async def load(person: Person) -> None:
            page = person.page
            if browse:
                await page.load(person.previous)
            await self._navigate(
                page, partial(page.switch if browse else page.load, person.channel)
            )
            page.trim_connections()

        await self._run_each(self._watchers, concurrency, load)
        return len(self._watchers)

    def expect_all_messages(self) -> None:
        """Check the deliveries in small communities at every member. Nobody may navigate later."""
        for person in self.people:
            for channel in person.page.unfiltered_channels:
                self._audiences[channel].add(person.page)

    async def _run_each(
        self, people: list[Person], concurrency: int, action: Callable[[Person], Awaitable[None]]
    ) -> None:
        waiting = iter(people)

        async def work() -> None:
            for person in waiting:
                await action(person)

        await asyncio.gather(*(self._tasks.create_task(work()) for _ in range(concurrency)))

    def plan(self, seconds: float) -> dict[str, int]:
        """Return how often each action happens in so long."""
        return {kind: round(rate * len(self.people) * seconds) for kind, rate in RATES.items()}

    async def act(self, seconds: float, plan: Mapping[str, int]) -> None:
        """Start the planned actions at random times, however slowly the server responds."""
        start, rng = time.monotonic(), self._rng
        moments = [(rng.uniform(0, seconds), kind) for kind in plan for _ in range(plan[kind])]
        for offset, kind in sorted(moments):
            await asyncio.sleep(start + offset - time.monotonic())
            self._start(kind)
        await asyncio.sleep(start + seconds - time.monotonic())

    async def settle(self) -> None:
        """Wait for all actions and read marks. Fail if a watcher has missed a message."""
        await wait_for(lambda: not self._pending, "actions")
        pages = [person.page for person in self.people]
        await wait_for(lambda: not any(page.expected for page in pages), "a delivery")
        await wait_for(lambda: all(page.is_settled for page in pages), "read marks")

    def _pick_channel(self, person: Person) -> str:
        weights = [math.sqrt(len(community.online)) for community in person.communities]
        (community,) = self._rng.choices(person.communities, weights)
        channels = [key for key in map(str, community.channels) if key != person.channel]
        return self._rng.choices(channels, [1 / (1 + rank) for rank in range(len(channels))])[0]

    def _start(self, kind: str) -> None:
        rng, candidates = self._rng, self._watchers
        if kind == "resume":
            candidates = self._phones
        elif kind == "reload":
            candidates = [person for person in candidates if person.page.is_phone] or candidates
        person = rng.choice(candidates)
        page = person.page
        match kind:
            case "type":
                self._queue(person, page.type)
            case "post":
                text, nonce = random_text(rng), f"{random.getrandbits(64):016x}"
                if rng.random() < MENTION_SHARE:
                    home = next(c for c in person.communities if int(person.channel) in c.channels)
                    text = f"<@{rng.choice(home.online)}> {text}"
                self._queue(person, partial(self._post, page, text, nonce))
            case "react":
                self._queue(person, partial(page.react, rng.choice(EMOJI)))
            case "switch":
                returns = rng.random() < RETURN_SHARE
                target = person.previous if returns else self._pick_channel(person)
                person.previous, person.channel = person.channel, target
                self._queue_navigation(person, partial(page.switch, target))
            case "idle":
                other = self._idlers.pop(rng.randrange(len(self._idlers)))
                self._watchers[self._watchers.index(person)] = other
                self._idlers.append(person)
                self._queue_navigation(person, page.go_idle)
                self._queue_navigation(other, other.page.come_back)
            case "resume":
                self._queue_navigation(person, page.reconnect)
            case "reload":
                self._queue_navigation(person, partial(page.load, person.channel))
            case _:
                raise ValueError(kind)

    def _queue(self, person: Person, action: Callable[[], Awaitable[None]]) -> None:
        async def run() -> None:
            async with person.lock:
                await action()
            self._pending -= 1

        self._pending += 1
        self._tasks.create_task(run())

    def _queue_navigation(self, person: Person, action: Callable[[], Awaitable[None]]) -> None:
        self._queue(person, partial(self._navigate, person.page, action))

    async def _navigate(self, page: Page, action: Callable[[], Awaitable[None]]) -> None:
        """Run an action during which the page can't expect messages."""
        self._audiences[page.channel].discard(page)
        await wait_for(lambda: not page.expected, "a delivery")
        await action()
        if page.is_watching:
            self._audiences[page.channel].add(page)

    async def _post(self, page: Page, text: str, nonce: str) -> None:
        sent_at = time.time()
        for watcher in self._audiences[page.channel]:
            watcher.expected[nonce] = sent_at
        await page.post(text, nonce)
        self.recorder.acks_s.append(time.time() - sent_at)
        self.recorder.acked_at.append(time.monotonic())


@asynccontextmanager
async def connect(
    population: Population, ports: Sequence[int], context: ssl.SSLContext | None
) -> AsyncGenerator[Crowd]:
    """Bring a population online, spread over the nodes at `ports`."""
    async with assemble(population, ports, context) as crowd:
        await crowd.open_hidden_pages(CONCURRENT_LOGINS)
        await crowd.open_visible_pages(CONCURRENT_LOGINS, browse=True)
        yield crowd
        await crowd.settle()


@asynccontextmanager
async def assemble(
    population: Population, ports: Sequence[int], context: ssl.SSLContext | None
) -> AsyncGenerator[Crowd]:
    """Return a crowd whose pages aren't open yet. Each person has their own IP address."""
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    communities = defaultdict[int, list[Community]](list)
    for community in population.communities:
        for user_id in community.online:
            communities[user_id].append(community)
    people, recorder, rng = list[Person](), Recorder(), random.Random(2)
    gc.disable()  # With thousands of pages, a collection would stall the load for a second.
    try:
        async with asyncio.TaskGroup() as tasks:
            try:
                for (user_id, token), port in zip(population.tokens.items(), cycle(ports)):
                    is_phone = rng.random() < PHONE_SHARE
                    link = Link(port, context, str(FIRST_ADDRESS + len(people)))
                    page = Page(link, token, is_phone, tasks, recorder)
                    people.append(Person(page, communities[user_id]))
                yield Crowd(people, tasks, recorder)
            finally:
                for person in people:
                    person.page.close()
    except ExceptionGroup as errors:
        raise BenchmarkError(repr(errors.exceptions[0])) from errors
    finally:
        gc.enable()
