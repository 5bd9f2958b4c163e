"""Runs the fake Discord API, to try an import by hand.

Start it with `python -m tests.support.fakes.discord_cli`.
"""
# ruff: noqa: T201

import argparse
import asyncio
from contextlib import suppress
from itertools import cycle

from tests.support.fakes.discord_api import fake_discord
from tests.support.samples.discord_guild import sample


async def _run(options: argparse.Namespace) -> None:
    async with fake_discord(sample(options.messages, options.seed), options.port) as discord:
        discord.limit, discord.window_s, discord.per_second = 5, 0.5, 50
        if options.faults:
            discord.misbehave(options.faults)
        print("Start Hearth with these settings:")
        print(*(f"  export {name}={value}" for name, value in discord.settings().items()), sep="\n")
        print(f"Bot token: {discord.token}\nCommunity: {discord.guild_id}")
        print(f"Client ID: {discord.client_id}\nClient secret: {discord.client_secret}", flush=True)
        for second in cycle(range(30)):
            await asyncio.sleep(1)
            if second == 29:
                discord.say("general", "Still here.")
            for news in (discord.direct, discord.posted, discord.violations):
                while news:
                    print(news.pop(0), flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Stand in for Discord, with a sample community.")
    parser.add_argument("--port", type=int, default=0, help="files use the next port")
    parser.add_argument("--messages", type=int, default=3000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--faults", type=int, default=0, metavar="N", help="fail each Nth request")
    with suppress(KeyboardInterrupt):
        asyncio.run(_run(parser.parse_args()))
