"""The examples of serenity. README.md says which programs this file expects."""

import asyncio

import pytest

from tests import pictures
from tests.conformance.examples.conftest import Program, Stage, installed
from tests.conformance.examples.members import PATIENCE_S, File, Json, is_private, text
from tests.harness import until_yes

pytestmark = pytest.mark.slow
EXAMPLES = "serenity-0.12.5"


async def start(stage: Stage, name: str) -> Program:
    """Start an example, and wait until its shard is connected."""
    (stage.folder / ".env").touch()
    program = stage.start(installed(EXAMPLES) / name)
    await stage.online()
    return program


@pytest.mark.parametrize(
    ("name", "asked", "answer"),
    [
        ("e01_basic_ping_bot", "!ping", "Pong!"),
        ("e03_struct_utilities", "!messageme", "Hello!"),
        ("e04_message_builder", "!ping", "used the 'ping' command in the <#"),
        ("e05_command_framework", "~math multiply 6, 7", "42"),
        ("e05_command_framework", "~help", "Emoji"),
        ("e06_sample_bot_structure", "~multiply 6 7", "42"),
        ("e07_env_logging", "~ping", "Pong! : )"),
        ("e12_global_data", "~command_usage command_usage", "has been used 1 time"),
    ],
)
async def test_answers(stage: Stage, name: str, asked: str, answer: str) -> None:
    await start(stage, name)
    await stage.bob.ask(asked, answer)


async def test_sharding(stage: Stage) -> None:
    await (await start(stage, "e02_transparent_guild_sharding")).prints("is connected!", times=2)
    await stage.bob.ask("!ping", "Pong!")


async def test_shard_manager(stage: Stage) -> None:
    await (await start(stage, "e08_shard_manager")).prints("is connected with a latency", times=2)


async def test_message_builder(stage: Stage) -> None:
    (stage.folder / "ferris_eyes.png").write_bytes(pictures.still())
    await start(stage, "e09_create_message_builder")
    [embed] = (await stage.bob.ask("!hello", "Hello, World!"))["embeds"]
    assert pictures.opened(await stage.bob.download(embed["image"]["url"])).size == (40, 20)


async def test_collectors(stage: Stage) -> None:
    await start(stage, "e10_collectors")
    bob = stage.bob

    async def task(words: str) -> Json:
        """Read a task at a person's speed: the example starts to listen after it has asked."""
        message = await bob.reads(words)
        await asyncio.sleep(1)
        return message

    await bob.say("~challenge")
    await task("crusty crab")
    await bob.say("Ferris")
    await bob.react(await task("React with"), "1️⃣")
    await bob.reads("Wrong!")  # The example compares with a percent-encoded emoji.
    await task("Write 5 messages")
    written = []
    for number in range(5):
        written.append(await bob.say(f"Line {number}"))
        await bob.reads(f"I repeat: Line {number}")
    await bob.reads("Edit each")
    for message in written:
        path = f"/channels/{stage.channel_id}/messages/{message['id']}"
        await bob.call("PATCH", path, {"content": "Edited"})
    await bob.reads("You completed 3 out of 4")


async def test_gateway_intents(stage: Stage) -> None:
    program = await start(stage, "e11_gateway_intents")
    await stage.bob.connect()
    await stage.bob.say("Good day")
    await program.prints("Received message: Good day")
    assert "Presence Update" not in program.output


async def test_parallel_loops(stage: Stage) -> None:
    await start(stage, "e13_parallel_loops")
    await stage.bob.reads("System Resource Load")
    await stage.bob.notices(lambda event: event["activities"], "PRESENCE_UPDATE")


async def test_slash_commands(stage: Stage) -> None:
    program = await start(stage, "e14_slash_commands")
    await program.prints("global slash command: Ok(")
    assert "guild slash commands: Ok(" in program.output
    ann, bob = stage.ann, stage.bob
    assert text(await bob.run("ping")) == "Hey, I'm alive!"
    assert text(await bob.run("id", {"id": ann.id})) == f"{ann.name}'s id is {ann.id}"
    sized = await bob.run("attachmentinput", {"attachment": File("a.txt", b"four")})
    assert text(sized) == "Attachment name: a.txt, attachment size: 4"
    about = await bob.submit(await bob.run("modal"), "Bob", "Miller", "Chess")
    assert text(about) == "**Name**: Bob Miller\n\nHobbies and interests: Chess"
    for name, options in (
        ("welcome", {"user": ann.id, "message": "pizza"}),
        ("numberinput", {"int": 5, "number": -3.3}),
        ("wonderful_command", {}),
    ):
        assert text(await bob.run(name, options)) == "not implemented :("


async def test_message_components(stage: Stage) -> None:
    await start(stage, "e17_message_components")
    sounds = await stage.bob.use(await stage.bob.ask("animal"), "animal_select", "Dog")
    assert text(sounds).startswith("You chose: **Dog**")
    sound = await stage.bob.use(sounds, "meow")
    assert (text(sound), is_private(sound)) == ("The **Dog** says __meow__", True)


async def test_webhook(stage: Stage) -> None:
    hook = await stage.webhook()
    # serenity reads ID and token from an address with this host, and sends to its own address.
    url = f"https://discord.com/api/webhooks/{hook['id']}/{hook['token']}"
    await stage.start(installed(EXAMPLES) / "e18_webhook", WEBHOOK_URL=url).ends()
    assert (await stage.bob.reads("hello there"))["author"]["username"] == "Webhook test"


async def test_interactions_endpoint(stage: Stage) -> None:
    key = (await stage.bot.get("/applications/@me")).body["verify_key"]
    stage.start(installed(EXAMPLES) / "e19_interactions_endpoint", PUBLIC_KEY=key)
    endpoint = {"interactions_endpoint_url": stage.publish(8787)}

    async def is_saved() -> bool:
        return (await stage.bot.patch("/applications/@me", endpoint)).status == 200

    await asyncio.wait_for(until_yes(is_saved), PATIENCE_S)
    command = {"name": "hello", "description": "Greet"}
    await stage.bot.post(f"/applications/{stage.bot_id}/commands", command)
    assert text(await stage.bob.run("hello")).endswith(f"HTTP server! <@{stage.bob.id}>")


async def test_sqlite_database(stage: Stage) -> None:
    await start(stage, "e16_sqlite_database")
    await stage.bob.ask("~todo add water the plants", "Successfully added")
    await stage.bob.ask("~todo list", "1. water the plants")
    await stage.bob.ask("~todo remove 1", "Successfully completed")
