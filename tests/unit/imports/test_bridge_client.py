"""How the bridge's client reads the rare responses of Discord."""

from types import SimpleNamespace

import pytest

from hearth.core.imports.bridge.ports import UNKNOWN_MESSAGE, RemoteAccess, WebhookTarget
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.permissions import P
from hearth.net.outbound.discord.api import DiscordApi
from hearth.net.outbound.discord.bridge import DiscordBridge

NEWS = ForeignChannel(id=2, type=5)


class ScriptedApi(DiscordApi):
    def __init__(self, *responses):
        super().__init__(SimpleNamespace(url="", files_url=""), "", None)
        self.responses = [*responses]

    async def request(self, method, route, parts, query, body, files=(), **options):
        self.body = body
        if isinstance(response := self.responses.pop(0), Exception):
            raise response
        return response


def client(*responses):
    return DiscordBridge(ScriptedApi(*responses), "", 1)


@pytest.mark.parametrize(
    ("method", "args"),
    [
        ("get_member", [3]),
        ("start_thread", [NEWS, "a", 3]),
        ("delete_webhook", [WebhookTarget(3, "")]),
    ],
)
async def test_a_refusal_is_not_taken_for_absence(method, args):
    with pytest.raises(DiscordRejectedError):
        await getattr(client(DiscordRejectedError(403, 50013)), method)(*args)


async def test_a_ban_that_cannot_be_checked_counts():
    access = RemoteAccess(ForeignGuild(id=1, name=""), NEWS, P.BAN_MEMBERS)
    assert await client().may_be_banned(access._replace(permissions=0), 3)
    assert await client(ImportSourceError("two_factor_required")).may_be_banned(access, 3)
    with pytest.raises(ImportSourceError):
        await client(ImportSourceError("source_unreachable")).may_be_banned(access, 3)


async def test_a_thread_on_a_deleted_announcement_stands_alone():
    api = ScriptedApi(DiscordRejectedError(404, UNKNOWN_MESSAGE), {"threads": []}, {"id": "4"})
    assert await DiscordBridge(api, "", 1).start_thread(NEWS, "a", 3) == 4
    assert api.body == {"name": "a", "type": 10}


async def test_the_bot_unarchives_a_thread_to_delete_a_message():
    api = ScriptedApi(DiscordRejectedError(400, 50083), {}, None)
    await DiscordBridge(api, "", 1).delete_message(2, 3)
    assert api.responses == []


async def test_a_post_says_where_it_has_landed():
    discord = client({"id": "4", "channel_id": "7"})
    assert await discord.post(WebhookTarget(3, ""), {}, ()) == (4, 7)


async def test_a_page_of_unreadable_messages_is_not_the_end():
    message = {"id": "4", "content": "a", "author": {"id": "9"}}
    discord = client([message | {"id": "3", "author": {"id": "x"}}], [message])
    assert [each.id for each in await discord.read_on(2, 0)] == [4]


async def test_events_count_in_a_new_channel_but_not_in_another_guild():
    discord, channel_ids = client({"id": "2", "parent_id": "7"}), []

    async def receive(event):
        channel_ids.append(event.channel_id)

    for guild_id in "1", "8":
        data = {"id": "3", "channel_id": "2", "guild_id": guild_id}
        await discord._translate(receive, "MESSAGE_CREATE", data)
    assert channel_ids == [2]
