"""Tables of guard cases: a request, the steps that set up its situation, and the expected result.

Requests and objects are those of the sweeps. The default caller, `user`, has every permission but
ADMINISTRATOR. The request's objects are created before the steps run.
"""

import asyncio
import importlib
import json
import re
from collections.abc import Awaitable, Callable
from functools import reduce
from typing import Any, NamedTuple

import pytest
from msgspec.structs import replace

from hearth.core import errors
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P
from hearth.core.users.auth.models import Account
from hearth.runtime.aggregate import Aggregate
from tests.support.actions.app import AppHarness
from tests.support.sweeps.recipes import CLICK, IN_GUILD, RECIPES, account, after, result
from tests.support.sweeps.requests import Request
from tests.support.sweeps.tenant import Tenant

Step = Request | str | Callable[["Scene"], Awaitable[Any]]
"""A request that must succeed, a kind of object to create, or a function."""

UNKNOWN = "999"
"""An ID that nothing has."""


class Scene(Tenant):
    """A tenant whose steps can patch the server."""

    def __init__(self, app: AppHarness, patch: pytest.MonkeyPatch, kinds: dict[str, Any]) -> None:
        super().__init__(app, RECIPES | KINDS | kinds)
        self.runtime, self.patch = app.leader, patch
        self.is_racing = False

    async def run(self, *steps: Step) -> None:
        """Run steps in order, and forget their events."""
        for step in steps:
            if isinstance(step, Request):
                await self.send(step)
            else:
                await (self.get(step) if isinstance(step, str) else step(self))
        self.app.commits.clear()

    async def aggregate(self) -> Aggregate:
        """Return the guild's aggregate."""
        return await self.runtime.load_aggregate(await self.id("guild"))

    async def commit(self, *entities: Any) -> None:
        """Change the guild without any checks."""
        aggregate = await self.aggregate()
        async with aggregate.call_state.lock:
            await self.runtime.commit(aggregate, save=entities)

    def locate(self, target: str) -> tuple[Any, str]:
        """Return the owner and name of "module:name" in `hearth.actions`, or a runtime's "a.b"."""
        if ":" in target:
            module, name = target.split(":")
            package = "" if module.startswith("hearth.") else "hearth.actions."
            return importlib.import_module(package + module), name
        *path, name = target.split(".")
        return reduce(getattr, path, self.runtime), name


class Case(NamedTuple):
    """One row of a table."""

    name: str
    check: Callable[[Scene], Awaitable[None]]


def table(*cases: Case) -> pytest.MarkDecorator:
    """Run a test once for each `case`."""
    return pytest.mark.parametrize("case", cases, ids=[case.name for case in cases])


def rejects(error: str, request: Request, *steps: Step) -> Case:
    """Expect an error, named by its constant or its form error code, and no effects."""

    async def check(scene: Scene) -> None:
        await scene.prepare(request)
        await scene.run(*steps)
        before = await scene.app.state()
        with pytest.raises(ApiError) as caught:
            await scene.send(request)
        codes = re.findall(r"'code': '(\w+)'", str(caught.value.extra))
        assert error in codes or caught.value.error is vars(errors).get(error), caught.value.body
        assert scene.app.take_events() == []
        if not scene.is_racing:
            before.pop("operator_log", None)  # It records attempts too.
            await scene.app.assert_unchanged(before, request.name)

    return Case(f"{request.name}-{error}", check)


def hides(text: str, request: Request, *steps: Step) -> Case:
    """Expect that the response's JSON contains `text` before the steps, but not afterward."""

    async def check(scene: Scene) -> None:
        template = Request("get_gateway", {"text": text})
        filled = template.fill((await scene.prepare(template)).__getitem__)["body"]["text"]
        assert filled in json.dumps(await scene.send(request))
        await scene.run(*steps)
        assert filled not in json.dumps(await scene.send(request))

    return Case(request.name, check)


# Steps


def deny(permissions: int, who: str = "user", where: str = "channel") -> Step:
    """Deny permissions in one channel."""
    body = {"type": 0 if who == "guild" else 1, "deny": permissions}
    path = {"channel_id": f"{{{where}}}", "overwrite_id": f"{{{who}}}"}
    return Request("set_channel_permission_overwrite", body, by="owner", **path)


def change_roles(*, revoke: int = 0, grant: int = 0) -> Step:
    """Change the permissions of all roles."""

    async def step(scene: Scene) -> None:
        for role in (await scene.aggregate()).snapshot.roles.values():
            await scene.commit(replace(role, permissions=role.permissions & ~revoke | grant))

    return step


def edit(collection: str, kind: str = "guild", **fields: Any) -> Step:
    """Set fields of the guild, or of an object in one of its snapshot's collections."""

    async def step(scene: Scene) -> None:
        id, aggregate = await scene.id(kind), await scene.aggregate()
        found = getattr(aggregate.snapshot, collection)
        changed = replace(found if collection == "guild" else found[id], **fields)
        if collection == "voice_states":
            scene.runtime.publish(aggregate, [changed])
        else:
            await scene.commit(changed)

    return step


def edit_row(query: str, kind: str, **fields: Any) -> Step:
    """Set fields of the row that a metadata query returns for an object's ID."""

    async def step(scene: Scene) -> None:
        row = await getattr(scene.runtime.metadata, query)(await scene.id(kind))
        await scene.runtime.write([replace(row, **fields)])

    return step


def set_account(kind: str, **fields: Any) -> Step:
    """Replace a user's account row, without ending their sessions."""

    async def step(scene: Scene) -> None:
        await scene.runtime.write([Account(user_id=await scene.id(kind), **fields)])

    return step


def set_caller(kind: str = "user", /, **fields: Any) -> Step:
    """Change what a user's token says about them."""

    async def step(scene: Scene) -> None:
        id = await scene.id(kind)
        scene.app.principals[id] = replace(scene.app.principals[id], **fields)

    return step


def configure(target: str, value: object) -> Step:
    """Set an attribute. See `Scene.locate`."""

    async def step(scene: Scene) -> None:
        scene.patch.setattr(*scene.locate(target), value)

    return step


def wait(seconds: float) -> Step:
    """Move the clock forward."""

    async def step(scene: Scene) -> None:
        scene.app.clock.seconds += seconds

    return step


def before(target: str, *steps: Step) -> Step:
    """Run steps in the middle of the request, when it first awaits the function `target`."""

    async def step(scene: Scene) -> None:
        owner, name = scene.locate(target)
        original = getattr(owner, name)

        async def delayed(*args: Any, **kwargs: Any) -> Any:
            scene.patch.setattr(owner, name, original)
            await asyncio.wait_for(scene.run(*steps), 20)
            return await original(*args, **kwargs)

        scene.is_racing = True
        scene.patch.setattr(owner, name, delayed)

    return step


def fail(target: str, error: Exception) -> Step:
    """Make a function return a failed future."""

    def failing(*args: Any, **kwargs: Any) -> asyncio.Future[None]:
        future = asyncio.get_running_loop().create_future()
        future.set_exception(error)
        return future

    async def step(scene: Scene) -> None:
        scene.is_racing = True
        scene.patch.setattr(*scene.locate(target), failing)

    return step


KICK = Request("delete_guild_member", by="owner", user_id="{user}")
HIDE_CHANNEL = deny(P.VIEW_CHANNEL)
DELETE_CHANNEL = Request("delete_channel", by="owner")
DELETE_GUILD = Request("delete_guild", by="operator")
DELETE_BOT = Request("delete_application", application_id="{bot}")
MAKE_ADMIN = change_roles(grant=P.ADMINISTRATOR)
CLICK_BUTTON = Request("create_interaction", CLICK)


async def _system(scene: Scene) -> int:
    scene.app.principals[2] = SYSTEM
    return 2


async def _bot_owned_elsewhere(scene: Scene) -> int:
    id = await scene.fork({"user"}).id("application")
    await scene.call("join_bot", {"user": str(id)}, **IN_GUILD)
    return id


KINDS: dict[str, Any] = {
    "system": _system,
    "stranger": account,
    "other_bot": _bot_owned_elsewhere,
    "notice": result("list_messages", pick="0", given="pinned"),
    "reply": result("create_message", channel_id="{thread}"),
    "voice_text": result("create_message", by="member", file="files[0]", channel_id="{voice}"),
    "talker": after(
        "member", "request_voice_state", {"channel_id": "{voice}"}, by="member", **IN_GUILD
    ),
}
"""Kinds of objects beyond those of the sweeps."""
