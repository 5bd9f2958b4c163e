"""The example in docs/develop/recipes.md: declaring one function creates a complete operation."""

from collections.abc import Iterator
from typing import Annotated

import pytest
from msgspec import Meta, Struct

from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import decode_query
from hearth.net.rest.openapi import build_document
from hearth.net.rest.reference import render_page
from hearth.net.rest.router import Router
from hearth.runtime.scopes import GuildScope
from tests.support.unit.api_page import page


class WeatherQuery(Struct, kw_only=True):
    """Query of get_weather."""

    days: Annotated[int, Meta(ge=1, le=7)] = 1


class WeatherObject(Struct, kw_only=True):
    """The weather of the next days."""

    days: list[str]


@pytest.fixture
def declared() -> Iterator[None]:
    """Declare the operation with a single function."""

    @operation("GET", "/guilds/{guild_id}/weather", needs=P.MANAGE_GUILD, rate=Rate(3, per=60))
    async def get_weather(scope: GuildScope, query: WeatherQuery) -> WeatherObject:
        """Return the weather forecast."""
        return WeatherObject(days=["fine"] * query.days)

    assert get_weather
    yield
    del OPERATIONS["get_weather"]


@pytest.mark.usefixtures("declared")
def test_a_declared_function_has_a_route_validation_and_docs() -> None:
    found, values = Router(OPERATIONS.values()).find("GET", "/guilds/9/weather")
    assert (found.name, values) == ("get_weather", {"guild_id": "9"})
    assert found.query is WeatherQuery
    with pytest.raises(ApiError) as refused:
        decode_query(found.query, {"days": "8"})
    assert list(refused.value.body["errors"]) == ["days"]

    shown = build_document()
    described = shown["paths"]["/guilds/{guild_id}/weather"]["get"]
    assert described["x-permissions"] == ["MANAGE_GUILD"]
    assert described["x-rate-limit"] == {"calls": 3, "seconds": 60}
    days = {"type": "integer", "minimum": 1, "maximum": 7, "default": 1}
    assert [
        parameter["schema"] for parameter in described["parameters"] if parameter["in"] == "query"
    ] == [days]
    assert "WeatherObject" in shown["components"]["schemas"]
    assert described["tags"] == ["Guild"]
    assert 'id="get_weather"' in render_page(shown)

    row = "| `GET /guilds/{guild_id}/weather` | `get_weather` | members of the guild |"
    assert f"{row} `MANAGE_GUILD` | 3 per 60 s | Return the weather forecast. |" in page()


def test_the_example_is_not_part_of_the_api() -> None:
    with pytest.raises(ApiError):
        Router(OPERATIONS.values()).find("GET", "/guilds/9/weather")
    assert "get_weather" not in page()
