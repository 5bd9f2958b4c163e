"""A guild with its users and applications, whose objects are created on first use."""

from collections.abc import Awaitable, Callable, Mapping, Set
from typing import Any

from multidict import MultiDict

from hearth.core.operations import ANONYMOUS, OPERATIONS, OPERATOR, SYSTEM
from hearth.net.rest.router import parse_path_params
from tests.support.actions.app import ANN, AppHarness
from tests.support.actions.stickers import a_file
from tests.support.sweeps.requests import Request, Slot

Recipe = Callable[["Tenant"], Awaitable[Any]]
"""Creates an object, and returns its ID or a dict with "id"."""

CALLERS = {"anonymous": 0, "operator": 1, "system": 2}
FILE = str(ANN).encode()
"""The content of uploads. It is also a valid list of users for an invite."""
CONTEXT = {"client": "web", "endpoint": "here/voice", "event": "ping"}
"""Parameters that the HTTP server and the gateway add to a call."""


class Tenant:
    """Holds one object of each kind, and knows which objects each was created from."""

    def __init__(self, app: AppHarness, recipes: Mapping[str, Recipe]) -> None:
        app.principals |= {0: ANONYMOUS, 1: OPERATOR, 2: SYSTEM}
        app.leader.settings.scale = 1000
        self.app, self.recipes = app, recipes
        self.objects: dict[str, Any] = {"name": {"id": f"n{app.leader.make_id()}"}}
        """The objects by kind. "name" is a unique text, which marks what this tenant creates."""
        self.ancestors: dict[str, set[str]] = {"name": {"name"}}
        """The kinds that each kind depends on, including itself."""
        self._creating: list[set[str]] = []

    def fork(self, kinds: Set[str]) -> "Tenant":
        """Return a tenant that shares all objects, except `kinds` and what depends on them."""
        other = Tenant(self.app, self.recipes)
        for kind, ancestors in self.ancestors.items():
            if kind != "name" and not ancestors & kinds:
                other.objects[kind], other.ancestors[kind] = self.objects[kind], ancestors
        return other

    async def get(self, kind: str) -> Any:
        """Return the object of a kind, and create it if necessary."""
        if kind not in self.objects:
            self._creating.append(ancestors := {kind})
            try:
                created = await self.recipes[kind](self)
            finally:
                self._creating.pop()
            self.objects[kind] = created if isinstance(created, dict) else {"id": created}
            self.ancestors[kind] = ancestors
        for ancestors in self._creating:
            ancestors |= self.ancestors[kind]
        return self.objects[kind]

    async def id(self, kind: str) -> int:
        """Return the ID of the object of a kind. A number stands for itself."""
        if kind.isdigit():
            return int(kind)
        return CALLERS[kind] if kind in CALLERS else int((await self.get(kind))["id"])

    async def prepare(self, request: Request) -> dict[Slot, object]:
        """Create everything that a request needs, and return the values of its placeholders."""
        await self.id(request.by)
        values = {slot: (await self.get(slot.kind))[slot.key] for slot in request.slots()}
        for kind in request.given:
            await self.get(kind)
        return values

    async def send(
        self, request: Request, replaced: Mapping[Slot, object] = {}, **params: str
    ) -> Any:
        """Run a request with this tenant's objects, except in the `replaced` placeholders."""
        parts = request.fill({**await self.prepare(request), **replaced}.__getitem__)
        caller = await self.id(request.by)
        query: Any = MultiDict(
            (key, str(item))
            for key, value in parts["query"].items()
            for item in (value if isinstance(value, list) else [value])
        )
        return await self.app.call(
            request.name,
            caller,
            parts["body"],
            query=query,
            uploads=[await a_file(self.app, request.file, data=FILE)] if request.file else (),
            session_id=f"s{caller}",
            **CONTEXT,
            **params,
            **parse_path_params(OPERATIONS[request.name], parts["path"]),
        )

    async def call(self, name: str, body: Any = None, **more: Any) -> Any:
        """Run the request with these arguments."""
        return await self.send(Request(name, body, **more))
