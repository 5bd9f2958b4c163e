"""Voice in the web client: users in several browsers hear and see each other."""

import asyncio
import os
import re
import signal
from collections.abc import Callable

import pytest
from playwright.async_api import Browser, expect

from hearth.core.permissions import P
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.calls import (
    WAIT_S,
    Speaker,
    rooms,
    shared_code,
)
from tests.support.harness import Client, Server
from tests.support.integration.workers import leader_pid
from tests.support.variants import variants

__all__ = ["rooms"]


APART = """() => {
  const video = document.pictureInPictureElement;
  const came = (track) => connections.at(-1).getReceivers().some((one) => one.track === track);
  return video?.srcObject?.getTracks().some(came)
    && video.getVideoPlaybackQuality().totalVideoFrames > 5;
}"""
"""Whether the separate video window shows a moving video of the newest connection."""

NOTE_WORDS = """() => {
  const told = document.querySelector('[data-voice]');
  window.words = new Set();
  new MutationObserver(() => words.add(told.textContent))
    .observe(told, { subtree: true, childList: true, characterData: true });
}"""
"""Records all texts of the voice panel from now on."""


async def test_two_users_talk_and_a_moderator_mutes_and_moves_them(
    server: Server, browser: Browser, clients: Callable[[str], Client], rooms: tuple[str, str]
) -> None:
    owner = clients("ann")
    guild = (await owner.get(f"/channels/{rooms[1]}")).body["guild_id"]
    deny = [{"id": guild, "type": 0, "deny": str(P.USE_VAD)}]
    await owner.patch(f"/channels/{rooms[1]}", {"permission_overwrites": deny})
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await ann.hears(880)
    await bob.hears(440)
    code = await shared_code(ann, bob)
    # Each user sees the other one and who is speaking.
    await expect(ann.voice("Kitchen", "bob")).to_have_attribute("data-speaking", "true")
    await expect(bob.voice("Kitchen", "ann")).to_have_attribute("data-speaking", "true")
    # A muted user is not heard, and everyone sees the mute.
    await ann.page.keyboard.press("Control+Shift+M")
    await bob.hears()
    await expect(bob.voice("Kitchen", "ann")).to_have_accessible_name(re.compile("^ann ?, muted$"))
    await expect(bob.voice("Kitchen", "ann")).not_to_have_attribute("data-speaking", "true")
    await ann.page.keyboard.press("Control+Shift+M")
    await bob.hears(440)
    await mute_in_a_second_tab(ann, bob)
    # A user muted by a moderator is not heard, either.
    await ann.voice("Kitchen", "bob").click()
    profile = ann.page.get_by_role("dialog", name="bob's profile")
    await profile.get_by_role("button", name="More").click()
    await ann.page.get_by_role("menuitemcheckbox", name="Mute for everyone").click()
    await ann.hears()
    await ann.page.get_by_role("menuitemcheckbox", name="Mute for everyone", checked=True).click()
    await ann.hears(880)
    # A moved user continues in the other, empty channel, without loading encryption again.
    await bob.page.route("**/assets/dave*", lambda route: route.abort())
    await ann.page.get_by_role("menuitem", name="Move to").click()
    await ann.page.get_by_role("menuitem", name="Attic").click()
    await expect(ann.voice("Attic", "bob")).to_be_visible()
    await bob.is_in()
    await ann.hears()
    await ann.page.keyboard.press("Escape")
    await ann.join("Attic")
    await bob.hears(440)
    assert await shared_code(ann, bob) != code
    await push_to_talk(ann, bob)
    await set_user_volume(bob)
    # In this channel, everyone but the owner must use push-to-talk.
    await ann.hears()
    await bob.page.get_by_role("button", name="Show chat").click()
    box = bob.page.locator("[data-composer]")
    await box.focus()
    await bob.page.keyboard.down("Backquote")
    await ann.hears(880)
    await expect(box).to_have_value("")
    # A user who leaves disappears for everyone.
    await bob.page.get_by_role("button", name="Disconnect").last.click()
    await expect(ann.voice("Attic", "bob")).to_have_count(0)
    await ann.hears()
    await expect(bob.page.locator("[data-voice]")).to_have_count(0)
    assert ann.faults == bob.faults == []


async def mute_in_a_second_tab(ann: Speaker, bob: Speaker) -> None:
    tab = await ann.page.context.new_page()
    await tab.goto(ann.page.url)
    await tab.get_by_role("button", name="Mute", exact=True).click()
    await bob.hears()
    await tab.get_by_role("button", name="Unmute", exact=True).click()
    await bob.hears(440)
    await tab.close()


async def push_to_talk(ann: Speaker, bob: Speaker) -> None:
    """A chosen key transmits while it is held."""
    await ann.page.get_by_role("button", name="Settings", exact=True).click()
    await ann.page.get_by_role("link", name="Voice and video").click()
    await ann.page.get_by_role("radio", name="Push to talk").check()
    talk_key = ann.page.get_by_role("group", name="Push-to-talk key")
    await talk_key.get_by_role("button", name="Change").click()
    await ann.page.keyboard.press("F8")
    await expect(talk_key.locator("kbd")).to_have_text("F8")
    await ann.page.get_by_role("button", name="Close settings").click()
    await bob.hears()
    for let_go in ("keyboard", "window"):
        await ann.page.keyboard.down("F8")
        await bob.hears(440)
        if let_go == "keyboard":
            await ann.page.keyboard.up("F8")
        else:
            # A window without the focus does not notice the key.
            await ann.page.evaluate("dispatchEvent(new Event('blur'))")
        await bob.hears()
    await ann.page.keyboard.up("F8")


async def set_user_volume(bob: Speaker) -> None:
    """Each listener sets the volume of others."""
    await bob.voice("Attic", "ann").click()
    profile = bob.page.get_by_role("dialog", name="ann's profile")
    await profile.get_by_role("slider", name="User volume for ann").fill("40")
    await bob.plays(0.4)
    await profile.get_by_role("button", name="More").click()
    mute = bob.page.get_by_role("menuitemcheckbox", name="Mute", exact=True)
    for volume in (0, 0.4, 0):
        await mute.click()
        await bob.plays(volume)
    await bob.page.keyboard.press("Escape")
    await bob.page.keyboard.press("Escape")


async def ask_and_invite_from_other_pages(ann: Speaker, bob: Speaker, eye: Inspector) -> None:
    """The moderator and the listener both read a text channel."""
    await ann.page.get_by_role("link", name="general", exact=True).click()
    await bob.page.get_by_role("button", name="Request to speak").click()
    await bob.page.get_by_role("button", name="Channels and communities").click()
    await bob.page.get_by_role("link", name="general", exact=True).click()
    strip = bob.page.get_by_role("region", name="Voice connected")
    await expect(strip).to_contain_text("You're in the audience.")
    requests = ann.page.get_by_role("alertdialog", name="1 request to speak")
    await requests.get_by_role("button", name="Show stage").click()
    await ann.page.get_by_role("button", name="Allow bob to speak").click()
    invitation = bob.page.get_by_role("alertdialog", name="You're invited to speak.")
    await expect(invitation).to_be_visible()
    await eye.look(bob.page, "invited elsewhere")
    await invitation.get_by_role("button", name="Speak").click()
    await strip.get_by_role("link").click()


async def fit_a_speakers_buttons(bob: Speaker) -> None:
    """No call has more buttons than a speaker with a camera."""
    await bob.page.set_viewport_size({"width": 320, "height": 568})
    buttons = bob.page.get_by_role("group", name="Voice", exact=True).get_by_role("button")
    await buttons.and_(bob.page.get_by_label("Turn on camera")).click()
    await expect(buttons.and_(bob.page.get_by_label("Turn off camera"))).to_be_visible()
    tops = await buttons.evaluate_all("all => all.map((one) => one.getBoundingClientRect().top)")
    assert len(tops) >= 6
    assert max(tops) - min(tops) < 10
    await bob.page.set_viewport_size({"width": 390, "height": 800})


async def test_listeners_ask_to_speak_on_a_stage(
    server: Server, browser: Browser, clients: Callable[[str], Client], rooms: tuple[str, str]
) -> None:
    """A listener asks to speak, accepts the invitation, and is moved back to the audience."""
    client = clients("ann")
    guild = (await client.get("/users/@me/guilds")).body[0]["id"]
    await client.post(f"/guilds/{guild}/channels", {"name": "Hall", "type": 13})
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(
        browser, server, "bob", 880, color_scheme="dark", reduced_motion="reduce", bypass_csp=True
    )
    await ann.join("Hall")
    await ann.page.get_by_role("button", name="Start the stage").click()
    form = ann.page.get_by_role("dialog", name="Start the stage")
    await form.get_by_label("Topic").fill("How bread rises")
    await form.get_by_role("button", name="Start stage").click()
    hall = ann.page.get_by_role("region", name="Call in Hall")
    await expect(hall.get_by_role("heading", name="How bread rises")).to_be_visible()
    await hall.get_by_role("button", name="Become a speaker").click()
    await bob.page.get_by_role("link", name="Hall, live stage").click()
    await bob.is_in()
    await bob.hears(440)
    await ann.hears()
    await bob.page.set_viewport_size({"width": 390, "height": 800})
    stage = bob.page.get_by_role("region", name="Call in Hall")
    await stage.get_by_role("button", name="Request to speak").click()
    eye = Inspector()
    await eye.look(bob.page, "stage")
    await hall.get_by_role("button", name="Decline bob's request to speak").click()
    await expect(bob.page.get_by_text("Your request to speak was declined.")).to_be_visible()
    await ask_and_invite_from_other_pages(ann, bob, eye)
    await ann.hears(880)
    await eye.look(bob.page, "speaking")
    await fit_a_speakers_buttons(bob)
    # A reload keeps a speaker's place.
    await bob.page.reload()
    await bob.is_in()
    await expect(stage.get_by_role("button", name="Move to audience")).to_be_visible()
    await ann.hears(880)
    await ann.voice("Hall", "bob").click()
    profile = ann.page.get_by_role("dialog", name="bob's profile")
    await profile.get_by_role("button", name="More").click()
    await ann.page.get_by_role("menuitem", name="Move to audience").click()
    await ann.hears()
    await ann.page.keyboard.press("Escape")
    await expect(hall.get_by_role("region", name="Audience").get_by_text("bob")).to_be_visible()
    await expect(bob.page.get_by_text("You were moved to the audience.")).to_be_visible()
    await hall.get_by_role("button", name="End stage").click()
    question = ann.page.locator("dialog[open]").filter(has_text="End the stage “How bread rises”?")
    await question.get_by_role("button", name="End stage").click()
    await expect(bob.page.get_by_text("The stage has ended.")).to_be_visible()
    await bob.hears()
    await expect(stage.get_by_role("heading", name="How bread rises")).to_have_count(0)
    # The stage's chat reports these events.
    await ann.page.get_by_role("button", name="Show chat").click()
    await expect(ann.page.locator("[data-timeline] article")).to_contain_text(
        [
            "ann started the stage “How bread rises”.",
            "ann is now a speaker.",
            "bob is now a speaker.",
            "The stage “How bread rises” ended.",
        ]
    )
    assert ann.faults == bob.faults == eye.faults == []


async def test_a_voice_message_is_recorded_and_played(server: Server, browser: Browser) -> None:
    """The sender can listen to the recording before sending it."""
    ann = await Speaker.come(
        browser, server, "ann", 440, color_scheme="dark", reduced_motion="reduce", bypass_csp=True
    )
    eye = Inspector()
    await ann.page.get_by_role("button", name="Record a voice message").click()
    recorder = ann.page.get_by_role("group", name="Voice message", exact=True)
    await expect(recorder.get_by_role("timer")).to_have_text(re.compile("0:0[1-9]"))
    await eye.look(ann.page, "recording")
    await recorder.get_by_role("button", name="Stop and listen").click()
    await expect(recorder.get_by_role("button", name="Play")).to_be_visible()
    await recorder.get_by_role("button", name="Send voice message").click()
    await expect(ann.page.locator("[data-composer]")).to_be_focused()
    sound = ann.page.locator("article:not([data-pending])").get_by_role(
        "group", name="Voice message"
    )
    await expect(sound).to_have_accessible_name(re.compile(r"^Voice message, 0:\d\d$"))
    await expect(sound.get_by_role("link", name="Download")).to_be_visible()
    # A tone has the same volume everywhere except at its start.
    high = "bars => bars.filter((bar) => bar.height.baseVal.value > 20).length"
    assert await sound.locator("rect").evaluate_all(high) > 24
    await sound.get_by_role("button", name="Play").click()
    await ann.until("document.querySelector('article input[type=range]').valueAsNumber > 0")
    # The message can be played again after its end.
    await expect(sound.get_by_role("button", name="Play")).to_be_visible()
    await ann.page.get_by_role("article").last.hover()
    await expect(ann.page.get_by_role("button", name="Reply", exact=True)).to_be_visible()
    await eye.look(ann.page, "sent")
    # Typing text hides the recorder, and a discarded recording is not sent.
    await ann.page.locator("[data-composer]").fill("Hello")
    await expect(ann.page.get_by_role("button", name="Record a voice message")).to_have_count(0)
    await ann.page.locator("[data-composer]").fill("")
    await ann.page.get_by_role("button", name="Record a voice message").click()
    await expect(recorder.get_by_role("timer")).to_be_visible()
    await ann.page.keyboard.press("Escape")
    await expect(recorder).to_have_count(0)
    assert ann.faults == eye.faults == []


LEADER_FAULTS = {"crash of the leader": signal.SIGKILL, "stop of the leader": signal.SIGTERM}


@pytest.mark.parametrize(
    "fault", variants("restart", "crash", "crash of the voice process", *LEADER_FAULTS)
)
async def test_voice_reconnects_after_disconnects_and_restarts(
    server: Server, browser: Browser, rooms: tuple[str, str], fault: str
) -> None:
    """Audio, videos and watched screens return, also in a separate window."""
    if fault == "crash of the voice process":
        await asyncio.to_thread(server.stop)
        server.env["HEARTH_VOICE_PROCESSES"] = "1"
        await asyncio.to_thread(server.start)
    elif fault in LEADER_FAULTS:
        await asyncio.to_thread(server.stop)
        server.env["HEARTH_SERVER_WORKERS"] = "2"
        await asyncio.to_thread(server.start)
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await ann.hears(880)
    code = await shared_code(ann, bob)
    # Without the voice gateway, media continues, and the connection is resumed.
    of_voice = "sockets.filter(({ url, readyState }) => url.includes('/voice') && readyState === 1)"
    old = await ann.page.evaluate_handle(f"{of_voice}[0]")
    await old.evaluate("socket => socket.close(4000)")
    async with asyncio.timeout(WAIT_S):
        while not await ann.page.evaluate(f"{of_voice}.length"):  # noqa: ASYNC110
            await asyncio.sleep(0.1)
    await ann.is_in()
    await ann.hears(880)
    await bob.hears(440)
    assert await ann.connections() == 1
    assert await shared_code(ann, bob) == code
    await ann.page.get_by_role("button", name="Turn on camera").click()
    await bob.share_screen()
    seen = ann.page.get_by_role("region", name="Call in Kitchen")
    await seen.get_by_role("button", name="Watch").click()
    for item in (ann, bob):
        await item.sees_again(0)
    await seen.locator("video").first.hover(force=True)
    await seen.get_by_role("button", name="Pop out").click()
    await ann.until(f"({APART})()")
    for item in (ann, bob):
        await item.page.evaluate(NOTE_WORDS)
    # The screen stays watched on other pages.
    tree = ann.page.get_by_role("navigation", name="Channels")
    await tree.get_by_role("link", name="general", exact=True).click()
    before = [await item.connections() for item in (ann, bob)]
    if fault == "crash of the voice process":
        (voice,) = server.admin_call("show_stats")["voice"]
        os.kill(voice["pid"], signal.SIGKILL)
    elif fault in LEADER_FAULTS:
        os.kill(leader_pid(server), LEADER_FAULTS[fault])
    else:
        await asyncio.to_thread(server.kill if fault == "crash" else server.stop)
        await asyncio.to_thread(server.start)
    # Nobody has to click, including users who watch a screen.
    for item, connections, tone in zip((ann, bob), before, (880, 440), strict=True):
        await item.sees_again(connections)
        await item.hears(tone)
        words: list[str] = await item.page.evaluate("[...words]")
        assert "Reconnecting…" in words
        assert not {"Joining…", "Connecting…"} & set(words), words
    await shared_code(ann, bob)
    await ann.until(f"({APART})()")
    await expect(bob.voice("Kitchen", "ann")).to_have_accessible_name(re.compile("camera on$"))
    await ann.join("Kitchen")
    await expect(seen.get_by_role("button", name="Stop watching")).to_have_count(1)
    # A screen share that has ended does not return, and its presenter is notified.
    await ann.page.evaluate("""connections.at(-1).getSenders()
        .find(({ track }) => track?.kind === 'video').track.dispatchEvent(new Event('ended'))""")
    await expect(ann.page.get_by_text("Your camera was disconnected")).to_be_visible()
    await expect(bob.voice("Kitchen", "ann")).not_to_have_accessible_name(re.compile("camera on$"))
    # In another voice channel, nothing from this one is shared.
    await bob.join("Attic")
    await bob.hears()
    await expect(bob.page.get_by_role("button", name="Share your screen")).to_be_visible()
    await ann.until("!document.pictureInPictureElement")
    assert ann.faults == bob.faults == []


async def test_a_call_rings_until_it_is_answered(
    server: Server, browser: Browser, clients: Callable[[str], Client], rooms: tuple[str, str]
) -> None:
    bob_id = (await clients("bob").get("/users/@me")).body["id"]
    direct = (await clients("ann").post("/users/@me/channels", {"recipients": [bob_id]})).body["id"]
    ann = await Speaker.come(browser, server, "ann", 440, path=f"/channels/@me/{direct}")
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.page.get_by_role("button", name="Call", exact=True).click()
    ring = bob.page.get_by_role("alertdialog", name="ann is calling you")
    await ring.get_by_role("button", name="Decline").click()
    await expect(ann.page.locator("[data-note=failure]")).to_contain_text("Call declined.")
    await expect(ann.page.locator("[data-timeline]")).to_contain_text("but nobody answered")
    await ann.page.get_by_role("button", name="Call again").click()
    answer = ring.get_by_role("button", name="Answer")
    await expect(answer).to_be_visible()
    # A reload places the call again.
    await ann.page.reload()
    await ann.is_in()
    await expect(answer).to_be_visible()
    # The card stays usable in the settings, and over a dialog.
    await bob.page.keyboard.press("Control+,")
    await bob.page.keyboard.press("Control+/")
    await expect(bob.page.get_by_role("dialog", name="Keyboard shortcuts")).to_be_visible()
    await answer.click(trial=True)
    await bob.page.keyboard.press("Escape")
    while not await answer.evaluate("element => element === document.activeElement"):
        await bob.page.keyboard.press("F6")
    await bob.page.keyboard.press("Enter")
    await expect(ring).to_have_count(0)
    await bob.is_in()
    await ann.hears(880)
    await bob.hears(440)
    # The call bar and the mute shortcut work in the settings.
    await bob.page.keyboard.press("Control+,")
    await expect(bob.page.get_by_role("button", name="Close settings")).to_be_visible()
    await bob.page.keyboard.press("Control+Shift+m")
    await ann.hears()
    await bob.page.get_by_role("button", name="Unmute").click()
    await ann.hears(880)
    await bob.page.keyboard.press("Control+Alt+Shift+v")
    await expect(bob.page.locator("[data-composer]")).to_be_focused()
    await ann.page.get_by_role("button", name="Disconnect").last.click()
    await bob.hears()
    assert ann.faults == bob.faults == []
    # A refused call doesn't blame the voice server.
    ann_id = (await clients("ann").get("/users/@me")).body["id"]
    await clients("bob").put(f"/users/@me/relationships/{ann_id}", {"type": 2})
    await ann.page.get_by_role("button", name="Call", exact=True).click()
    await expect(ann.page.locator("[data-note=failure]")).to_contain_text("Couldn't place the call")
