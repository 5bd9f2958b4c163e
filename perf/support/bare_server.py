"""The baseline of a post: an aiohttp handler that stores a message in LMDB, and does nothing else.

Like Hearth, it runs on uvloop, and responds once a thread has flushed the message to the disk.
Usage: bare_server.py FOLDER PORT
"""

import asyncio
import itertools
import json
import struct
import sys
from pathlib import Path

import uvloop
from aiohttp import web

from hearth.store.messages.lmdb_format import open_lmdb


def create_app(folder: Path) -> web.Application:
    log, ids = open_lmdb(folder, map_size=1 << 40), itertools.count(1)

    def store(key: bytes, record: bytes) -> None:
        with log.begin(write=True) as txn:
            txn.put(key, record)

    async def post(request: web.Request) -> web.Response:
        channel_id, message_id = int(request.match_info["channel_id"]), next(ids)
        content = (await request.json())["content"]
        message = {"id": str(message_id), "channel_id": str(channel_id), "content": content}
        record = json.dumps(message).encode()
        await asyncio.to_thread(store, struct.pack(">QQ", channel_id, message_id), record)
        return web.json_response(body=record)

    app = web.Application()
    app.router.add_post("/api/v10/channels/{channel_id}/messages", post)
    return app


if __name__ == "__main__":
    web.run_app(
        create_app(Path(sys.argv[1])),
        host="127.0.0.1",
        port=int(sys.argv[2]),
        access_log=None,
        print=None,
        loop=uvloop.new_event_loop(),
    )
