"""Connections, calls, uploads and searches over TLS, which end cleanly or are cut off."""

import asyncio
import json
import secrets
from contextlib import AsyncExitStack

from yarl import URL

from tests.support.dave.caller import DaveCaller
from tests.support.integration.attachments import send
from tests.support.integration.tls import careless
from tests.support.integration.voice import connect_peer
from tests.support.samples.images import still
from tests.support.voice_bot import VoiceBot
from tests.support.websocket_caller import websocket_caller

TRANSPORTS = ("websocket", "webrtc", "udp", "encrypted")


async def abandon(client, method, path, body=b"", content_type="application/json", *, missing=0):
    """Send a request without its last `missing` bytes, and drop the connection."""
    server = client.server
    _, writer = await asyncio.open_connection(server.host, server.port, ssl=careless())
    writer.write(
        f"{method} {path} HTTP/1.1\r\nHost: {server.host}\r\nAuthorization: {client.token}\r\n"
        f"Content-Type: {content_type}\r\nContent-Length: {len(body) + missing}\r\n\r\n".encode()
        + body
    )
    await client.get("/gateway")  # Meanwhile, the server starts on the request.
    writer.transport.abort()


async def upload(env, client, *, cut):
    data = secrets.token_bytes(100_000)
    channel = f"/channels/{env.channel}"
    if cut:
        part = b'--b\r\nContent-Disposition: form-data; name="files[0]"; filename="a"\r\n\r\n'
        kind = "multipart/form-data; boundary=b"
        await abandon(client, "POST", f"/api/v10{channel}/messages", part + data, kind, missing=9)
        wish = {"files": [{"filename": "a", "file_size": len(data) + 9}]}
        (slot,) = (await client.post(f"{channel}/attachments", wish)).body["attachments"]
        await abandon(client, "PUT", URL(slot["upload_url"]).raw_path_qs, data, missing=9)
        body = json.dumps({"content": "gone"}).encode()
        await abandon(client, "POST", f"/api/v10{channel}/messages", body, missing=9)
    else:
        sent = await send(env, client, {"content": "hello"}, n0=("a", data), n1=("b.png", still()))
        await abandon(client, "GET", URL(sent.body["attachments"][0]["url"]).raw_path_qs)


async def search(env, client, *, cut):
    path = f"/guilds/{env.guild}/messages/search?content=hello"
    if cut:
        await abandon(client, "GET", f"/api/v10{path}")
    else:
        assert (await client.get(path)).status in (200, 202)
        assert (await client.get(f"{path}&limit=none")).status == 400


async def call(talk, client, transport, *, cut):
    guild = talk.guild_env.guild
    user = VoiceBot(client, guild)
    if transport == "encrypted":
        user = DaveCaller(client, guild, dave_json=True, version=1)
    async with AsyncExitStack() as stack:
        stack.push_async_callback(user.close)
        sockets = []
        if transport == "websocket":
            caller = await stack.enter_async_context(websocket_caller(user, talk.channel))
            await caller.say(b"hello")
            sockets.append(caller.audio.socket)
        elif transport == "webrtc":
            await user.join(talk.channel)
            _, peer = await connect_peer(talk, again=user)
            talk.browsers.remove(peer)
            stack.callback(peer.close)
            peer.say(b"hello")
        else:
            await user.join(talk.channel)
            (await user.connect()).send(b"hello")
        if cut:
            for socket in (*sockets, user.socket):
                socket._response.connection.transport.abort()
        else:
            await user.join(None)


async def churn(talk, clients, rounds):
    """Let each client do everything `rounds` times, and cut off every second round."""
    env = talk.guild_env

    async def visit(client, number):
        cut = number % 2 == 1
        gateway = await client.connect()
        await upload(env, client, cut=cut)
        await search(env, client, cut=cut)
        await call(talk, client, TRANSPORTS[number // 2 % len(TRANSPORTS)], cut=cut)
        if cut:
            gateway.cut()
        await client.close()

    for number in range(rounds):
        await asyncio.gather(*(visit(client, number) for client in clients))
