"""A webhook ignores the `Idempotency-Key` that its sender adds, whatever the value."""

import asyncio
from unittest.mock import Mock

from aiohttp import StreamReader
from aiohttp.test_utils import make_mocked_request

from hearth.net.rest.api import RestApi
from tests.support.actions.app import ANN, TEXT, AppHarness
from tests.support.actions.webhooks import Hook


async def test_a_key_with_spaces_does_not_reject_the_message(app: AppHarness) -> None:
    hook = await Hook.make(app)
    path = f"/api/v10/webhooks/{hook.id}/{hook.shown['token']}"
    body = StreamReader(Mock(), 1 << 16, loop=asyncio.get_running_loop())
    body.feed_data(b'{"content": "Disk full"}')
    body.feed_eof()
    headers = {"Content-Type": "application/json", "Idempotency-Key": "disk alert 7"}
    request = make_mocked_request("POST", path, headers, payload=body)
    api = RestApi(app.entry, Mock(), lambda _: "127.0.0.1", lambda _: "")
    await api.call(request, api.route("POST", path))
    (message,) = await app.call("list_messages", ANN, channel_id=TEXT)
    assert message["content"] == "Disk full"
