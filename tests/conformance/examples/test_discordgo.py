"""The examples in the module of discordgo."""

import asyncio
import signal

from tests.conformance.examples.members import component, is_ephemeral, text
from tests.support.conformance.sandbox import BotSandbox, Program, require_installed
from tests.support.samples import images

EXAMPLES = "discordgo-0.29.0"


async def start(stage: BotSandbox, name: str, *words: str) -> Program:
    """Start an example that takes a token and a guild."""
    program = require_installed(EXAMPLES) / name
    started = stage.start(program, "-token", stage.bot.token, "-guild", stage.guild_id, *words)
    await stage.online()
    return started


async def test_pingpong(stage: BotSandbox) -> None:
    await stage.start(require_installed(EXAMPLES) / "pingpong", "-t", stage.bot.token).prints(
        "running"
    )
    await stage.bob.ask("ping", "Pong!")
    await stage.bob.ask("pong", "Ping!")


async def test_dm_pingpong(stage: BotSandbox) -> None:
    await stage.start(require_installed(EXAMPLES) / "dm_pingpong", "-t", stage.bot.token).prints(
        "running"
    )
    assert "guild_id" not in await stage.bob.ask("ping", "Pong!")


async def test_avatar(stage: BotSandbox) -> None:
    (stage.folder / "face.png").write_bytes(images.still())
    await stage.start(
        require_installed(EXAMPLES) / "avatar", "-t", stage.bot.token, "-f", "face.png"
    ).ends()
    assert (await stage.bob.call("GET", f"/users/{stage.bot_id}"))["avatar"]


async def test_echo(stage: BotSandbox) -> None:
    await start(stage, "echo", "-app", stage.bot_id)
    answer = await stage.bob.run("echo", {"message": "Hello", "author": True})
    assert text(answer) == f"**{stage.bob.name}** says: Hello"


async def test_slash_commands(stage: BotSandbox) -> None:
    program = await start(stage, "slash_commands")
    await program.prints("Press Ctrl+C")
    ann, bob = stage.ann, stage.bob
    assert "your first slash command" in text(await bob.run("basic-command"))
    [file] = (await bob.run("basic-command-with-files"))["attachments"]
    assert await bob.download(file["url"]) == b"Hello Discord!!"
    assert "localized message" in text(await bob.run("localized-command", {"localized-option": 2}))
    assert text(await ann.run("permission-overview")) == ":x: No permission overwrites"
    values = {"string": "a", "integer": 10, "number": 1.5, "bool": True}
    values |= {"channel": stage.channel_id, "user": ann.id, "role": stage.guild_id}
    answer = await bob.run("options", {f"{name}-option": value for name, value in values.items()})
    shown = [line.partition(": ")[2] for line in text(answer).splitlines()[1:]]
    mentions = [f"<#{stage.channel_id}>", f"<@{ann.id}>", f"<@&{stage.guild_id}>"]
    assert shown == ["a", "10", "1.500000", "true", *mentions]
    assert "top-level subcommand" in text(await bob.run("subcommands subcommand"))
    assert "nested commands" in text(
        await bob.run("subcommands subcommand-group nested-subcommand")
    )

    response = await ann.run("responses", {"resp-type": 4})
    assert is_ephemeral(await bob.run("followups"))
    followup = await bob.reads("Followup message has been created")
    assert (await ann.reads("how to create and edit responses"))["id"] == response["id"]
    assert (await bob.reads("self-destruct"))["id"] == followup["id"]
    await ann.loses(response)
    await bob.loses(followup)
    await bob.reads("who didn't skip anything")

    program.process.send_signal(signal.SIGINT)
    await program.ends()
    left = await stage.bot.get(f"/applications/{stage.bot_id}/guilds/{stage.guild_id}/commands")
    assert left.body == []


async def test_autocomplete(stage: BotSandbox) -> None:
    await start(stage, "autocomplete")
    bob = stage.bob
    typed = {"autocomplete-option": "own"}
    assert (await bob.suggestions("single-autocomplete", typed))[-2:] == ["Choice 5", "own"]
    assert text(await bob.run("single-autocomplete", typed)) == 'You picked "own" autocompletion'
    both = {"autocomplete-option-1": "a", "autocomplete-option-2": "b"}
    assert (await bob.suggestions("multi-autocomplete", both))[-2:] == ["Choice 5.1", "b"]
    assert text(await bob.run("multi-autocomplete", both)) == "Option 1: a\nOption 2: b"


async def test_components(stage: BotSandbox) -> None:
    await start(stage, "components", "-app", stage.bot_id)
    bob = stage.bob
    question = await bob.run("buttons")
    assert text(await bob.use(question, "Yes")).startswith("Great!")
    assert component(await bob.use(question, "No"), "Documentation")["url"]
    assert (
        text(await bob.use(await bob.run("selects single"), "select", "go")) == "This is the way."
    )
    assert is_ephemeral(await bob.reads("/selects multi"))
    tags = await bob.use(await bob.run("selects multi"), "stackoverflow_tags", "go", "web")
    assert text(tags).endswith("/go+web")
    await bob.reads("/selects auto-populated")
    channels = await bob.run("selects auto-populated")
    chosen = await bob.use(channels, "channel_select", stage.channel_id)
    assert f"Your choice was <#{stage.channel_id}>" in text(chosen)


async def test_context_menus(stage: BotSandbox) -> None:
    await start(stage, "context_menus", "-app", stage.bot_id)
    message = await stage.ann.say("open fire")
    for site in ("google", "stackoverflow", "godoc", "discordjs", "discordpy"):
        assert text(await stage.bob.apply(f"{site}-it", message["id"])).endswith("=open+fire")
    assert is_ephemeral(await stage.bob.apply("rickroll-em", stage.ann.id))
    await stage.ann.reads("sent you this")


async def test_modals(stage: BotSandbox) -> None:
    await start(stage, "modals", "-app", stage.bot_id, "-results", stage.channel_id)
    modal = await stage.bob.run("modals-survey")
    assert is_ephemeral(await stage.bob.submit(modal, "They work well", "Nothing"))
    await stage.ann.reads("**Opinion**:\nThey work well\n\n**Suggestions**:\nNothing")


async def new_channel(stage: BotSandbox, type: int) -> str:
    """Create a channel of this type, and return its ID."""
    wish = {"name": "hall", "type": type}
    return (await stage.ann.call("POST", f"/guilds/{stage.guild_id}/channels", wish))["id"]


async def test_auto_moderation(stage: BotSandbox) -> None:
    program = await start(stage, "auto_moderation")
    path, bob = f"/channels/{stage.channel_id}/messages", stage.bob
    assert (await bob.client.post(path, {"content": "locate"})).body["code"] == 200000
    await bob.reads("Congratulations")
    await asyncio.sleep(1)  # The example adds its second handler after that message.
    await bob.client.post(path, {"content": "a cat"})
    await bob.reads("you've made it")
    await program.ends()
    member = await stage.ann.call("GET", f"/guilds/{stage.guild_id}/members/{bob.id}")
    assert member["communication_disabled_until"]


async def test_scheduled_events(stage: BotSandbox) -> None:
    program = await start(stage, "scheduled_events", "-voice", await new_channel(stage, 2))
    await program.prints("Created scheduled event", times=2)
    [event] = await stage.bob.call("GET", f"/guilds/{stage.guild_id}/scheduled-events")
    assert (event["entity_type"], event["channel_id"]) == (3, None)


async def test_stage_instance(stage: BotSandbox) -> None:
    program = await start(stage, "stage_instance", "-stage", await new_channel(stage, 13))
    await program.prints("New amazing topic has been successfully deleted")


async def test_threads(stage: BotSandbox) -> None:
    stage.start(require_installed(EXAMPLES) / "threads", "-token", stage.bot.token)
    await stage.online()
    # The example lacks the intent for content, so it reads only messages that mention it.
    requested = await stage.bob.say(f"ping <@{stage.bot_id}>")
    await stage.bob.notices(
        lambda thread: thread["id"] == requested["id"] and thread["thread_metadata"]["locked"],
        "THREAD_UPDATE",
    )
    reported = await stage.bob.call("GET", f"/channels/{requested['id']}/messages")
    assert reported[0]["content"] == "pong"
