"""Each limit that a handler enforces allows exactly its value.

Instead of filling a large limit, a case lowers it: to the amount that its request needs, and then
to one less.
"""

import ast
import importlib
import re
import sys
from pathlib import Path

import pytest

import hearth
from hearth.core import errors
from hearth.core.errors import ApiError
from hearth.runtime.oauth import authenticate_bearer
from tests.support.sweeps.limit_exceptions import UNTRIED
from tests.support.sweeps.limits import LIMITS, MOVE, Limit, children
from tests.support.sweeps.recipes import CLIENT
from tests.support.sweeps.requests import is_listed
from tests.support.sweeps.tenant import Tenant

TOKENS = "oauth.tokens store_oauth2_token MAX_TOKENS"
CONSTANT = re.compile(r"\b_?M(?:AX|IN)_[A-Z_]+")


def find_sites() -> set[str]:
    """Return "MODULE FUNCTION CONSTANT" for each limit that a function's body uses."""
    root, sites = Path(hearth.__file__).parent, set[str]()
    for file in [*root.glob("actions/**/*.py"), *root.glob("runtime/**/*.py")]:
        if not CONSTANT.search(source := file.read_text()):
            continue
        module = ".".join(file.relative_to(root).with_suffix("").parts).removeprefix("actions.")
        pending: list[tuple[ast.AST, str]] = [(ast.parse(source), "")]
        while pending:
            match pending.pop():
                case (ast.FunctionDef() | ast.AsyncFunctionDef()) as node, _:
                    pending += [(child, node.name) for child in node.body]
                case ast.Name(id=name) | ast.Attribute(attr=name), function if CONSTANT.match(name):
                    # Errors such as MAX_ROLES are named like limits.
                    if function and not isinstance(getattr(errors, name, None), errors.ErrorSpec):
                        sites.add(f"{module} {function} {name}")
                case node, function if not isinstance(node, ast.JoinedStr):
                    pending += [(child, function) for child in ast.iter_child_nodes(node)]
    return sites


def set_limit(patch: pytest.MonkeyPatch, site: str, value: int) -> None:
    """Change a constant in every module that has imported it."""
    module, _, name = site.split()
    package = "hearth." if module.startswith("runtime.") else "hearth.actions."
    old = getattr(importlib.import_module(package + module), name)
    new = dict.fromkeys(old, value) if isinstance(old, dict) else value
    for key, other in list(sys.modules.items()):
        if key.startswith(package) and vars(other).get(name) is old:
            patch.setattr(other, name, new)


async def fits(tenant: Tenant, limit: Limit, value: int) -> bool:
    """Return whether the request takes full effect when the limit is `value`."""
    for request in limit.before:
        await tenant.send(request)
    await tenant.prepare(limit.request)
    tenant.app.take_events()
    with pytest.MonkeyPatch.context() as patch:
        set_limit(patch, limit.site, value)
        try:
            response = await tenant.send(limit.request)
        except ApiError as exc:
            if limit.count or value == limit.amount or exc.error.status not in (400, 403):
                pytest.fail(f"rejected at {value}: {exc.body}")
            assert tenant.app.take_events() == []
            return False
    if limit.read:
        response = await tenant.send(limit.read)
    if limit.count is None:
        return True
    assert limit.count(response) == value
    return value == limit.amount


def test_every_limit_has_a_case_or_a_reason() -> None:
    sites, tried = find_sites(), {TOKENS, *(limit.site for limit in LIMITS)}
    assert sorted(site for site in sites - tried if not is_listed(UNTRIED, site)) == []
    assert tried - sites == set()
    assert [key for key in UNTRIED if not any(is_listed([key], site) for site in sites)] == []


@pytest.mark.parametrize("app", [1], indirect=True)
@pytest.mark.parametrize("limit", LIMITS, ids=lambda limit: "-".join(limit.site.split()[1:]))
async def test_a_limit_allows_exactly_its_value(tenant: Tenant, limit: Limit) -> None:
    assert await fits(tenant.fork(set()), limit, limit.amount)
    assert not await fits(tenant, limit, limit.amount - 1)


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_a_channel_can_replace_another_in_a_full_category(
    tenant: Tenant, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_limit(monkeypatch, "guilds.channels require_category MAX_CHANNELS_PER_CATEGORY", 1)
    await tenant.send(MOVE)
    swap = [{"id": "{target}", "parent_id": "{category}"}, {"id": "{channel}", "parent_id": None}]
    await tenant.call("bulk_update_guild_channels", swap)
    assert children(await tenant.call("list_guild_channels")) == 1
    assert (await tenant.call("get_channel"))["parent_id"] is None


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_a_token_over_the_limit_replaces_one_other(
    tenant: Tenant, monkeypatch: pytest.MonkeyPatch
) -> None:
    set_limit(monkeypatch, TOKENS, 2)
    body = CLIENT | {"grant_type": "client_credentials", "scope": "identify"}
    grants = [await tenant.call("create_oauth2_token", body, by="anonymous") for _ in range(3)]
    callers = [await authenticate_bearer(tenant.app.leader, g["access_token"]) for g in grants]
    assert callers.count(None) == 1
    assert callers[-1] is not None
