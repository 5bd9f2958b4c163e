"""Counts the messages of people who just joined, as a sign of a raid."""

from contextlib import suppress

from hearth.core.errors import Refused
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.raids import JoinMeter
from hearth.world.gate import call
from hearth.world.scopes import InChannel
from hearth.world.world import World


def count_message(here: InChannel, meter: JoinMeter) -> None:
    """Count the caller's message. The verdict needs the guild's lock, so it runs in a task."""
    world = here.world
    if meter.note_message(here.who.user_id, world.wall_ms()):
        world.tasks.start(_judge(world, here.home.key), name="judge-newcomers")


async def _judge(world: World, guild_id: int) -> None:
    with suppress(Refused):  # The guild is gone, or the disk is full.
        await call(world, OPERATIONS["judge_newcomers"], SYSTEM, {"guild_id": guild_id})
