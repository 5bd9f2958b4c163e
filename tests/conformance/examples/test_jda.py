"""The examples of JDA. README.md says which programs this file expects."""

import pytest

from tests.conformance.examples.conftest import Program, Stage, installed
from tests.conformance.examples.members import component, is_private, parts, text

pytestmark = pytest.mark.slow
THUMBNAIL, FILE = 11, 13


async def start(stage: Stage, name: str, *words: str) -> Program:
    """Start an example, and wait until JDA is ready."""
    program = stage.start(installed("jda-6.4.2") / name, *words)
    await program.prints("Finished Loading!")
    return program


async def test_message_logger(stage: Stage) -> None:
    (stage.folder / "token").write_text(stage.bot.token)
    program = await start(stage, "MessageLoggerExample", "token")
    await stage.bob.say("Good day")
    await program.prints(f"{stage.bob.name}: Good day")


async def test_slash_bot(stage: Stage) -> None:
    await start(stage, "SlashBotExample")
    ann, bob = stage.ann, stage.bob
    said = await bob.run("say", {"content": "Good day"})
    assert text(said) == "Good day"
    for label in ("Nevermind!", "Yes!"):
        question = await ann.run("prune", {"amount": 2})
        await ann.use(question, label, wait=False)
        await ann.loses(question)
    await bob.loses(said)
    banned = await ann.run("ban", {"user": bob.id, "del_days": 1, "reason": "Noise"})
    assert (text(banned), is_private(banned)) == (f"Banned user {bob.name}", True)
    assert (await ann.call("GET", f"/guilds/{stage.guild_id}/bans/{bob.id}"))["reason"] == "Noise"
    assert text(await ann.run("leave")).startswith("Leaving")
    await ann.notices(lambda event: event["user"]["id"] == stage.bot_id, "GUILD_MEMBER_REMOVE")


async def test_components_v2(stage: Stage) -> None:
    await start(stage, "ComponentsV2Example")
    sample = await stage.bob.run("components_v2_sample")
    assert is_private(sample)
    by_type = {part["type"]: part for part in parts(sample)}
    assert await stage.bob.download(by_type[FILE]["file"]["url"]) == b"{}"
    assert (await stage.bob.download(by_type[THUMBNAIL]["media"]["url"])).startswith(b"\x89PNG")
    butterfly = await stage.bob.run("components_v2_butterfly")
    [emoji] = (await stage.bot.get(f"/applications/{stage.bot_id}/emojis")).body["items"]
    assert component(butterfly, "Back")["emoji"]["id"] == emoji["id"]


async def test_localization(stage: Stage) -> None:
    await start(stage, "LocalizationExample")
    await stage.bob.command("Show avatar")
    listed = await stage.bot.get(f"/applications/{stage.bot_id}/commands?with_localizations=true")
    french = {each["name"]: each["name_localizations"].get("fr") for each in listed.body}
    assert french["Show avatar"] == "Afficher avatar"
    assert french["ban"]
