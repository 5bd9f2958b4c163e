"""Inputs that grow with the size of a run. Each amount is that of the large size.

They extend the placeholders of `tests/support/sweeps/requests.py`.
"""

import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import cycle, islice
from typing import Any

from perf.support.wide.rows import SIZES
from tests.support.lived_in.model import LivedIn
from tests.support.sweeps.requests import PLACEHOLDER
from tests.support.sweeps.tenant import Tenant


@dataclass(frozen=True, eq=False)
class Many:
    """Stands for `count` items of a list, or keys of a dict.

    `source` is a list of the `LivedIn`, "numbers", or a kind of object that is created each time.
    `build` turns a value into its item.
    """

    count: int
    source: str = "numbers"
    build: Callable[[str], object] = str


@dataclass(frozen=True)
class Text:
    """Stands for ordinary words of up to this many characters."""

    length: int


@dataclass(frozen=True)
class Scaled:
    """Stands for a value that `build` makes from an amount of up to this."""

    amount: int
    build: Callable[[int], object]


class Filler:
    """Replaces the stand-ins in a template with the objects of one server."""

    def __init__(self, tenant: Tenant, manifest: LivedIn, size: int, seed: int) -> None:
        self._tenant = tenant
        self._manifest = manifest
        self._size = size
        self.rng = random.Random(seed)

    def scale(self, amount: int) -> int:
        """Return the share of a large amount that belongs to this server's size."""
        return amount * self._size // max(SIZES)

    async def fill(self, template: Any) -> Any:
        """Return the value of a template, and create the objects in it."""
        match template:
            case Text(length):
                length = self.scale(length)
                words = self.rng.choices(self._manifest.words, k=length)
                return " ".join(words)[:length].strip()
            case Scaled(amount, build):
                return build(self.scale(amount))
            case str():
                for found in PLACEHOLDER.finditer(template):
                    value = (await self._tenant.get(found[1]))[found[2] or "id"]
                    template = template.replace(found[0], str(value))
                return template
            case list():
                return [value for item in template for value in await self._expand(item)]
            case dict():
                return {
                    key: await self.fill(value)
                    for keys, value in template.items()
                    for key in await self._expand(keys)
                }
            case _:
                return template

    async def _expand(self, item: object) -> list[Any]:
        if not isinstance(item, Many):
            return [await self.fill(item)]
        values = await self._pick(item.source, self.scale(item.count))
        return [await self.fill(item.build(str(value))) for value in values]

    async def _pick(self, source: str, count: int) -> Sequence[object]:
        if source == "numbers":
            return range(count)
        if pool := getattr(self._manifest, source, None):
            shuffled = self.rng.sample(pool, len(pool))
            return [*islice(cycle(shuffled), count)]
        created = [await self._tenant.recipes[source](self._tenant) for _ in range(count)]
        return [each["id"] if isinstance(each, dict) else each for each in created]
