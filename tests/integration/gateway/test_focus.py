"""A session with a focus gets what it shows or notifies of, and unread marks for the rest."""

import pytest

from hearth.actions.messages.consumers import unread
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P
from hearth.net.gateway import audience
from hearth.net.gateway.focus import heads
from hearth.net.gateway.member_lists import subscriptions
from tests.support.harness import wait_until
from tests.support.integration.gateway import ANN, BOB, BOT, CAT, GUILD_ID, TEXT, GatewayEnv

OTHER, FORUM, HELD, NOT_HELD = 1002, 1003, 1010, 1011
FULL, MARK = ["MESSAGE_CREATE"], ["CHANNEL_HEADS_UPDATE"]


class Scene:
    """Ann acts, and Bob has a focused session on a follower."""

    def __init__(self, env, bob):
        self.env, self.bob, self.hub = env, bob, bob.gateway.hub

    async def focus(self, keywords=(), interval=0, hidden=False, **guild):
        focus = {"guilds": {GUILD_ID: guild}, "keywords": keywords, "notify_interval_s": interval}
        self.bob.say((37, {"subscriptions": {}, "focus": focus | {"hidden": hidden}}))
        return await self.events()

    async def events(self):
        await self.env.settle()
        self.hub.focus.heads.flush(self.bob.session)
        await self.env.settle()
        return dict(self.bob.take())

    async def do(self, name, body=None, who=ANN, channel_id=TEXT, **params):
        await self.env.call(name, who, body, channel_id=channel_id, **params)
        self.last = await self.events()
        return [*self.last]

    async def say(self, content="hi", channel_id=TEXT, who=ANN, **body):
        return await self.do("create_message", {"content": content, **body}, who, channel_id)

    async def deny(self, bits):
        body = {"type": 1, "deny": str(int(bits))}
        await self.do("set_channel_permission_overwrite", body, overwrite_id=BOB)

    @property
    def head(self):
        return self.env.log.last_id(TEXT)


@pytest.fixture
async def scene():
    env = await GatewayEnv.build(2)
    for user_id in (ANN, BOB, CAT):
        await env.create_user(user_id)
    entities = [
        Channel(id=OTHER, guild_id=GUILD_ID, type=ChannelType.GUILD_TEXT, name="other"),
        Channel(id=FORUM, guild_id=GUILD_ID, type=ChannelType.GUILD_FORUM, name="forum"),
        *(Role(id=i, guild_id=GUILD_ID, name="role", permissions=0) for i in (HELD, NOT_HELD)),
        *(Member(guild_id=GUILD_ID, user_id=i, joined_at_ms=1, roles=(HELD,)) for i in (BOB, CAT)),
    ]
    await env.guild(GUILD_ID, ANN, entities=entities)
    scene = Scene(env, await env.connect(f"token{BOB}", gateway=1))
    await scene.focus()
    yield scene
    scene.bob.goodbye(1000)
    await env.close()
    assert not scene.hub.focus.sessions
    assert not scene.hub.focus.guilds


async def test_each_reason_to_notify_brings_the_whole_message(scene):
    assert await scene.say(who=BOB) == FULL
    assert await scene.say(message_reference={"message_id": str(scene.head)}) == FULL
    for focus, content, expected in [
        ({}, f"<@{BOB}>", FULL),
        ({}, f"<@&{HELD}>", FULL),
        ({}, "@everyone", FULL),
        ({}, "@here", FULL),
        ({"keywords": ["kiln"]}, "The **Kiln**!", FULL),
        ({}, f"kiln <@{CAT}> <@&{NOT_HELD}>", []),
        ({"notify": True}, "hi", FULL),
        ({"notify": True, "exceptions": [TEXT]}, "hi", []),
        ({"exceptions": [TEXT]}, "hi", FULL),
        ({"channels": [OTHER]}, "hi", []),
        ({"channels": [OTHER, TEXT]}, "hi", FULL),
    ]:
        await scene.focus(**focus)
        assert await scene.say(content) == expected, (focus, content)


async def test_a_channel_is_marked_once_until_it_may_have_been_read(scene):
    async def view():
        await scene.focus(channels=[TEXT])
        await scene.focus()

    for read in (
        scene.events,
        view,
        lambda: scene.say(who=BOB),
        lambda: scene.do("ack_message", who=BOB, message_id=scene.head),
        lambda: scene.do("ack_guild", who=BOB, guild_id=GUILD_ID),
    ):
        await read()
        await scene.say()
        assert scene.last == {MARK[0]: {str(TEXT): str(scene.head)}}
        assert await scene.say() == []
    older = scene.head
    await scene.say()
    assert await scene.do("ack_message", who=BOB, message_id=older) == [*MARK, "MESSAGE_ACK"]


async def test_only_viewers_get_reactions_and_typing_but_all_get_edits_and_deletions(scene):
    await scene.say()
    at = {"message_id": scene.head}
    for channels, emoji in ([TEXT], "👍"), ([], "🔥"):
        await scene.focus(channels=channels)
        scene.env.clock.seconds += 20
        seen = await scene.do("add_my_message_reaction", emoji_name=emoji, **at)
        seen += await scene.do("trigger_typing_indicator")
        assert seen == (["MESSAGE_REACTION_ADD", "TYPING_START"] if channels else [])
    assert await scene.do("update_message", {"content": "new"}, **at) == ["MESSAGE_UPDATE"]
    assert await scene.do("delete_message", **at) == ["MESSAGE_DELETE", *MARK]
    assert scene.last[MARK[0]] == {str(TEXT): None}


@pytest.mark.low_thresholds
async def test_threads_reach_members_and_viewers_and_new_posts_reach_listeners(scene):
    await scene.focus(notify=True)
    await scene.do("create_thread", {"name": "a", "message": {"content": "b"}}, channel_id=FORUM)
    post = int(scene.last["MESSAGE_CREATE"]["id"])
    assert await scene.say(channel_id=post) == []
    for viewed in FORUM, post:
        await scene.focus(channels=[viewed])
        assert await scene.say(channel_id=post) == FULL
    await scene.focus()
    await scene.do("join_thread", who=BOB, channel_id=post)
    assert await scene.say(channel_id=post) == FULL


async def test_opening_a_channel_tells_what_was_missed_unless_it_is_hidden(scene):
    scene.env.clock.seconds += 10
    await scene.say()
    scene.env.clock.seconds += 2
    events = await scene.focus(channels=[TEXT, OTHER])
    assert events["FOCUS_UPDATE"]["quiet_ms"] == {str(TEXT): 2000, str(OTHER): 12000}
    assert events[MARK[0]] == {str(TEXT): str(scene.head), str(OTHER): None}
    await scene.focus()
    await scene.deny(P.VIEW_CHANNEL)
    assert await scene.focus(channels=[TEXT]) == {"FOCUS_UPDATE": {"nonce": 0, "quiet_ms": {}}}


async def test_a_session_that_cannot_fetch_history_gets_everything(scene):
    await scene.deny(P.READ_MESSAGE_HISTORY)
    assert await scene.say() == FULL


async def test_timers_send_marks_and_end_the_notify_interval(scene, monkeypatch):
    monkeypatch.setattr(heads, "MAX_DELAY_S", 0)
    await scene.focus(notify=True, interval=300)
    assert await scene.say() == FULL
    await scene.env.call("create_message", ANN, {"content": "hi"}, channel_id=OTHER)
    await wait_until(lambda: scene.bob.names() == MARK)
    await scene.focus(notify=True)
    await scene.focus(notify=True, interval=1)
    assert await scene.say() == FULL
    await wait_until(lambda: scene.hub.focus.guilds[GUILD_ID].listeners(TEXT))
    assert await scene.say() == FULL


async def test_a_hidden_page_gets_no_typing_and_presences_with_its_heartbeat(scene):
    await scene.focus(hidden=True, channels=[TEXT])
    assert await scene.do("trigger_typing_indicator") == []
    cat = await scene.env.connect(f"token{CAT}")
    assert await scene.events() == {}
    scene.bob.say((1, None))
    assert (await scene.events())["PRESENCE_UPDATE"]["status"] == "online"
    cat.goodbye(1000)
    assert await scene.events() == {}
    assert [*await scene.focus(channels=[TEXT])] == ["PRESENCE_UPDATE", "FOCUS_UPDATE"]
    assert await scene.do("trigger_typing_indicator", who=CAT) == ["TYPING_START"]


async def test_member_counts_wait_unless_rows_change(scene, monkeypatch):
    monkeypatch.setattr(subscriptions, "COUNTS_DELAY_S", 3600)
    scene.bob.say((14, {"guild_id": GUILD_ID, "channels": {TEXT: [[1, 1]]}}))
    await wait_until(lambda: "GUILD_MEMBER_LIST_UPDATE" in scene.bob.names())
    await scene.env.connect(f"token{CAT}")
    guild = scene.hub.subscriptions.guilds[GUILD_ID]
    await wait_until(lambda: guild.counts)
    assert "GUILD_MEMBER_LIST_UPDATE" not in await scene.events()
    scene.hub.subscriptions._send_counts(guild)
    assert (await scene.events())["GUILD_MEMBER_LIST_UPDATE"]["online_count"] == 2


@pytest.mark.parametrize("threshold", [1, 250], ids=["large", "small"])
async def test_a_new_name_arrives_once(scene, monkeypatch, threshold):
    monkeypatch.setattr(audience, "LARGE_GUILD_THRESHOLD", threshold)
    unfocused = await scene.env.connect(f"token{CAT}", gateway=1)
    for who in (ANN, BOB):
        await scene.env.call("update_my_user", who, {"global_name": "New"})
    await scene.env.settle()
    users = [d["user"] for name, d in scene.bob.take() if name == "GUILD_MEMBER_UPDATE"]
    assert [(int(u["id"]), u["global_name"]) for u in users] == [(ANN, "New"), (BOB, "New")]
    assert ("GUILD_MEMBER_UPDATE" in unfocused.names()) == (threshold == 250)


async def test_a_user_may_switch_guilds_every_second(scene):
    scene.env.gateways[0].rescale(1)
    cat = await scene.env.connect(f"token{CAT}")
    transport = cat.gateway.by_session[cat.session.id].transport
    cat.say(*[(1, None)] * 6 * 60)
    assert not transport.is_closing()
    cat.say(*[(1, None)] * 120)
    assert transport.is_closing()


async def test_a_reply_s_summary_goes_to_viewers_and_a_lost_answer_to_all_readers(scene):
    env, name = scene.env, "POST_SUMMARY_UPDATE"
    await env.create_user(BOT, bot=True)
    leader = env.runtimes[0]
    member = Member(guild_id=GUILD_ID, user_id=BOT, joined_at_ms=1)
    guild = await leader.load_aggregate(GUILD_ID)
    async with guild.call_state.lock:
        await leader.commit(guild, save=[member])
    bot = await env.connect(f"token{BOT}", intents=1 | 512)
    await env.call("update_channel", ANN, {"questions": True}, channel_id=FORUM)
    body = {"name": "Q", "message": {"content": "How?"}}
    post = int((await env.call("create_thread", ANN, body, channel_id=FORUM)).id)

    async def is_told():
        await unread.step(leader)
        return name in await scene.events()

    for channels, expected in (([], False), ([post], True), ([FORUM], True), ([TEXT], False)):
        await scene.focus(channels=channels)
        await scene.say(channel_id=post, who=CAT)
        assert await is_told() == expected, channels
    answer = env.log.last_id(post)
    await scene.do("set_post_answer", {"message_id": answer}, channel_id=post)
    await scene.do("delete_message", channel_id=post, message_id=answer)
    assert await is_told()
    await scene.focus(channels=[FORUM])
    hidden = {"type": 1, "deny": str(int(P.VIEW_CHANNEL))}
    await scene.do("set_channel_permission_overwrite", hidden, channel_id=FORUM, overwrite_id=BOB)
    await scene.say(channel_id=post)
    assert not await is_told()
    names = dict(bot.take())
    assert ("MESSAGE_CREATE" in names, name in names) == (True, False)
