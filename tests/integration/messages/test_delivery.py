"""The basic path: a message reaches the other user, also after a reconnect."""

from tests.support.integration.guilds import GuildEnv


async def test_a_message_reaches_the_other_user(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    sent = await guild_env.say(guild_env.ann, "hello")
    event = await guild_env.bob.event("MESSAGE_CREATE")
    assert event["id"] == sent["id"]
    assert event["content"] == "hello"
    assert event["member"]["roles"] == []


async def test_a_resumed_session_misses_no_message(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()
    await guild_env.say(guild_env.ann, "one")
    await guild_env.bob.event("MESSAGE_CREATE")
    seq, session = gateway.seq, gateway.session_id
    gateway.cut()
    for text in ("two", "three"):
        await guild_env.say(guild_env.ann, text)
    again = await type(gateway).open(guild_env.server)
    await again.send(6, {"token": guild_env.bob.token, "session_id": session, "seq": seq})
    await again.event("RESUMED")
    reported = [d["content"] for _, t, d in again.dispatches if t == "MESSAGE_CREATE"]
    assert reported == ["two", "three"]
    assert [s for s, _, _ in again.dispatches] == list(
        range(seq + 1, seq + 1 + len(again.dispatches))
    )
    await again.close()
