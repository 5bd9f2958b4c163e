"""Gives one of the demo's accounts the life of a daily user: many communities, mentions and DMs."""

from datetime import UTC, datetime, timedelta
from itertools import cycle, islice, product

from tests.demo import content
from tests.demo.community import Demo
from tests.support.harness import Server

MENTIONS = 120
DMS = 300
UNREAD_DMS = 25
HOST = "fox"
"""Owns the other communities."""
TIMED_OUT = "wombat"


async def make_busy(server: Server, demo: Demo, user: str) -> None:
    """Bring an account to 20 communities, 120 mentions and 300 DMs, and time out a member."""
    guilds = _join_communities(server, demo, user)
    await _add_mentions(demo, user)
    await _add_direct_messages(server, demo, user, guilds[0])
    until = datetime.now(UTC) + timedelta(hours=20)
    timeout = {"communication_disabled_until": until.isoformat()}
    await demo.manage("PATCH", f"/members/{demo.clients[TIMED_OUT].id}", timeout)


def _join_communities(server: Server, demo: Demo, user: str) -> list[int]:
    guilds: list[int] = []
    for name in content.OTHER_COMMUNITIES:
        guild, channel = server.guild(name, HOST)
        server.join(guild, user)
        demo.channels[name] = str(channel)
        guilds.append(guild)
    return guilds


async def _add_mentions(demo: Demo, user: str) -> None:
    """Put most mentions into the last community, which is out of view in the rail."""
    *others, last = content.OTHER_COMMUNITIES
    places = others[::2]
    places += [last] * (MENTIONS - len(places))
    for place, text in zip(places, cycle(content.SMALL_TALK)):
        await demo.post(HOST, place, f"${user} {text}")


async def _add_direct_messages(server: Server, demo: Demo, user: str, guild: int) -> None:
    names = islice(product(content.TRAITS.split(), content.ANIMALS.split()), DMS)
    texts = cycle(content.SMALL_TALK)
    for index, (trait, animal) in enumerate(names):
        name = f"{trait}.{animal}"
        other = server.create_user(name)
        demo.clients[name] = other
        server.join(guild, name)
        body = {"recipients": [str(other.id)]}
        demo.channels[name] = (await demo.request(user, "POST", "/users/@me/channels", body))["id"]
        is_unread = index >= DMS - UNREAD_DMS
        await demo.post(name if is_unread else user, name, next(texts))
