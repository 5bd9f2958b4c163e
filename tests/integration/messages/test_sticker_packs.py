"""The operator offers the stickers of a guild to everyone on the server."""

from pathlib import Path

import aiohttp

from tests.conformance.facts import response_errors
from tests.support.harness import Server
from tests.support.samples.images import still


async def test_a_stranger_sends_a_sticker_of_a_pack(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    ann, bob = server.create_user("ann"), server.create_user("bob")
    (art, _), (den, channel) = server.guild("Art", "ann"), server.guild("Den", "bob")
    try:
        form = aiohttp.FormData({"name": "wave", "tags": "hello"}, default_to_multipart=True)
        form.add_field("file", still(), filename="a.png", content_type="image/png")
        sticker = (await ann.call("POST", f"/guilds/{art}/stickers", data=form)).body["id"]
        path, wish = f"/channels/{channel}/messages", {"sticker_ids": [sticker]}
        assert (await bob.post(path, wish)).status == 400
        await bob.close()
        assert server.stop() == 0

        server.env |= {"HEARTH_MEDIA_STICKER_PACKS": f"{art},7", "HEARTH_SERVER_WORKERS": "2"}
        server.start()
        pack = (await bob.get(f"/sticker-packs/{art}")).body
        assert response_errors("get_sticker_pack", pack) == []
        assert (pack["name"], [sticker["id"] for sticker in pack["stickers"]]) == ("Art", [sticker])
        assert (await bob.get("/sticker-packs")).body == {"sticker_packs": [pack]}
        assert (await bob.get(f"/sticker-packs/{den}")).code == 10061
        assert (await bob.post(path, wish)).body["sticker_items"][0]["name"] == "wave"
    finally:
        await ann.close()
        await bob.close()
        assert server.stop() == 0
