"""The examples of discord.py for commands, modals and views. `embed_like` needs another service."""

import pytest

from tests import pictures
from tests.conformance.examples.conftest import Program, Stage, installed
from tests.conformance.examples.members import File, component, is_private, parts, text

pytestmark = pytest.mark.slow
GALLERY = 12


async def start(stage: Stage, name: str, *placeholders: str) -> Program:
    """Start an example. The 0 in each of `placeholders` becomes the guild's or the channel's ID."""
    values = {"'token'": repr(stage.bot.token)}
    for each in placeholders:
        values[each] = each.replace("0", stage.guild_id if "Object" in each else stage.channel_id)
    program = stage.python("discord.py", stage.fill(installed("discord.py-2.7.1") / name, values))
    await program.prints("Logged in")
    return program


async def test_basic_commands(stage: Stage) -> None:
    await start(stage, "app_commands/basic.py", "Object(id=0)", "get_channel(0)")
    ann, bob = stage.ann, stage.bob
    assert text(await bob.run("hello")) == f"Hi, <@{bob.id}>"
    assert text(await bob.run("add", {"first_value": 2, "second_value": 3})) == "2 + 3 = 5"
    assert text(await bob.run("send", {"text": "Good day"})) == "Good day"
    assert text(await bob.run("joined")).startswith(f"{bob.name} joined <t:")
    assert text(await bob.run("joined", {"member": ann.id})).startswith(f"{ann.name} joined <t:")
    assert text(await bob.apply("Show Join Date", ann.id)).startswith(f"{ann.name} joined at")
    rude = await ann.say("Something rude")
    assert is_private(await bob.apply("Report to Moderators", rude["id"]))
    report = await ann.reads("Reported Message\nSomething rude")
    assert component(report, "Go to Message")["url"].endswith(rude["id"])


async def test_transformers(stage: Stage) -> None:
    await start(stage, "app_commands/transformers.py", "Object(id=0)")
    bob = stage.bob
    assert text(await bob.run("add", {"first": 100, "second": 0})) == "100 + 0 = 100"
    info = await bob.run("channel-info", {"channel": stage.channel_id})
    assert f"ID: {stage.channel_id}\nType: Text" in text(info)
    assert text(await bob.run("shop", {"action": "Buy", "item": "Tea"})) == "Action: Buy\nItem: Tea"
    assert "cherry" in text(await bob.run("fruit", {"fruit": 2}))
    assert text(await bob.run("graph", {"point": "1, 2"})) == "Point(x=1, y=2)"
    assert text(await bob.run("graph3d", {"point": "1, 2, 3"})) == "Point3D(x=1, y=2, z=3)"


async def test_basic_modal(stage: Stage) -> None:
    await start(stage, "modals/basic.py", "Object(0)")
    thanks = await stage.bob.submit(await stage.bob.run("feedback"), "Bob", "")
    assert text(thanks) == "Thanks for your feedback, Bob!"
    assert is_private(thanks)


async def test_modal_with_labels(stage: Stage) -> None:
    await start(stage, "modals/label.py", "Object(0)")
    ann, bob = stage.ann, stage.bob
    done = await ann.submit(await ann.run("timeout", {"member": bob.id}), ["300"], "Noise")
    assert text(done).endswith("with reason: Noise")
    member = await ann.call("GET", f"/guilds/{stage.guild_id}/members/{bob.id}")
    assert member["communication_disabled_until"]


async def test_modal_with_a_file(stage: Stage) -> None:
    await start(stage, "modals/report.py", "Object(0)", "CHANNEL_ID = 0")
    modal = await stage.bob.run("report")
    picture = File("proof.png", pictures.still())
    thanks = await stage.bob.submit(modal, ["Bug"], "No sound", "Since Monday", picture)
    assert text(thanks).startswith("Thank you for your report!")
    report = await stage.ann.reads("## Bug\n### No sound\n>>> Since Monday")
    [gallery] = [part for part in parts(report) if part["type"] == GALLERY]
    shown = await stage.ann.download(gallery["items"][0]["media"]["url"])
    assert pictures.opened(shown).size == (40, 20)


async def test_confirm(stage: Stage) -> None:
    program = await start(stage, "views/confirm.py")
    for label, answer in (("Confirm", "Confirming"), ("Cancel", "Cancelling")):
        question = await stage.bob.ask("$ask", "continue?")
        assert text(await stage.bob.use(question, label)) == answer
    await program.prints("Confirmed...\nCancelled...")


async def test_counter(stage: Stage) -> None:
    await start(stage, "views/counter.py")
    message = await stage.bob.ask("$counter")
    for number in range(5):
        message = await (stage.ann, stage.bob)[number % 2].use(message, str(number))
    assert component(message, "5")["disabled"]


async def test_dropdown(stage: Stage) -> None:
    await start(stage, "views/dropdown.py")
    menu = await stage.bob.ask("$colour")
    answer = await stage.bob.use(menu, "Choose your favourite colour...", "Green")
    assert text(answer) == "Your favourite colour is Green"


async def test_dynamic_counter(stage: Stage) -> None:
    await start(stage, "views/dynamic_counter.py")
    message = await stage.bob.ask(f"<@{stage.bot_id}> counter")
    for number in range(2):
        message = await stage.bob.use(message, f"Total: {number}")
    assert component(message, "Total: 2")["emoji"]["name"] == "👍"


async def test_ephemeral_counter(stage: Stage) -> None:
    await start(stage, "views/ephemeral.py")
    message = await stage.bob.use(await stage.bob.ask("$counter"), "Click")
    for number in range(5):
        message = await stage.bob.use(message, str(number))
    assert is_private(message)
    assert component(message, "5")["disabled"]
    await stage.bob.say("Done")
    await stage.ann.reads("Done")
    seen = stage.ann.events("MESSAGE_CREATE", "MESSAGE_UPDATE")
    assert [text(each) for each in seen] == ["$counter", "Press!", "Done"]


async def test_layout(stage: Stage) -> None:
    await start(stage, "views/layout.py")
    layout = await stage.bob.ask("$layout", "**very special**")
    assert text(await stage.bob.use(layout, "Click Me!")) == "Hi!"


async def test_link(stage: Stage) -> None:
    await start(stage, "views/link.py")
    result = await stage.bob.ask("$google open fire")
    assert component(result, "Click Here")["url"].endswith("?q=open+fire")


async def test_persistent_views_outlive_the_bot_and_the_server(stage: Stage) -> None:
    program = await start(stage, "views/persistent.py")
    colours = await stage.ann.ask("$prepare", "colour?")
    own = await stage.bob.ask("$dynamic_button", "very own")
    assert text(await stage.bob.use(colours, "Red")) == "This is red."
    program.kill()
    assert stage.server.stop() == 0
    stage.server.start()
    await stage.bob.connect()
    await start(stage, "views/persistent.py")
    assert text(await stage.bob.use(colours, "Green")) == "This is green."
    assert text(await stage.bob.use(own, "Do Thing")) == "This is your very own button!"


async def test_settings(stage: Stage) -> None:
    await start(stage, "views/settings.py")
    ann, bob = stage.ann, stage.bob
    view = await bob.ask(f"<@{stage.bot_id}> settings", "# Settings")
    view = await bob.submit(await bob.use(view, "1"), "3")
    view = await bob.use(view, "🔔 Enabled")
    view = await bob.use(view, "Select a fruit", "mango")
    view = await bob.use(view, "Select a channel", stage.channel_id)
    view = await bob.use(view, "Select members", ann.id)
    assert component(view, "Select members")["default_values"] == [{"id": ann.id, "type": "user"}]
    await bob.use(view, "Finish")
    assert is_private(await bob.reads("Settings saved."))
    await bob.loses(view)
    assert text(await bob.ask(f"<@{stage.bot_id}> send")) == f"<@{ann.id}> 🥭 🥭 🥭"


async def test_tic_tac_toe(stage: Stage) -> None:
    await start(stage, "views/tic_tac_toe.py")
    board = await stage.bob.ask("$tic")
    for row, column in ((0, 0), (1, 0), (0, 1), (1, 1), (0, 2)):
        field = board["components"][row]["components"][column]
        board = await stage.bob.use(board, field["custom_id"])
    assert text(board) == "X won!"
