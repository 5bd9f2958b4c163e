"""A bot with unmodified disnake or discord.py. See `library_bots.py`."""

import asyncio
import importlib
import json
import logging
import sys
from itertools import cycle
from typing import Any

import yarl


async def main(name: str, url: str, token: str, channel: str, frames: list[str]) -> None:
    library: Any = importlib.import_module(name)
    if url:
        library.http.Route.BASE = f"{url}/api/v10"
        gateway = yarl.URL(url.replace("http", "ws", 1)) / "gateway"
        library.gateway.DiscordWebSocket.DEFAULT_GATEWAY = gateway
    playlist = cycle(map(bytes.fromhex, frames))

    class Loop(library.AudioSource):
        def read(self) -> bytes:
            return next(playlist)

        def is_opus(self) -> bool:
            return True

    client = library.Client(intents=library.Intents.default(), guild_ready_timeout=0.1)
    await client.login(token)
    running = asyncio.create_task(client.connect())
    while client.get_channel(int(channel)) is None:  # noqa: ASYNC110
        await asyncio.sleep(0.05)
    voice = await client.get_channel(int(channel)).connect(timeout=60)
    voice.play(Loop())
    while await asyncio.to_thread(sys.stdin.readline):
        code = getattr(voice, "dave", voice).voice_privacy_code
        sys.stdout.write(json.dumps({"privacy_code": code or None, "heard": {}}) + "\n")
        sys.stdout.flush()
    running.cancel()


if __name__ == "__main__":
    logging.basicConfig()
    asyncio.run(main(**json.loads(sys.stdin.readline())))
