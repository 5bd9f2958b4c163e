"""What a caller can do. Each step presses controls and updates the model, from any state."""

import asyncio

from hearth.net.voice.protocol import HEARTBEAT_TIMEOUT_S
from tests.support.call_walk.caller import Caller
from tests.support.call_walk.network import HOME, LOSS_IN_BURSTS

GAME, TEXT = "Game.*", "Text.*"


async def mute(me: Caller) -> None:
    me.muted, me.deafened = not (me.muted or me.deafened), False
    await me.press("Mute" if me.muted else "Unmute")


async def deafen(me: Caller) -> None:
    me.deafened = not me.deafened
    await me.press("Deafen" if me.deafened else "Undeafen")


async def camera(me: Caller, label: str = "") -> None:
    me.camera = 0 if me.camera else next(me.video_ids)
    await me.press(label or ("Turn on camera" if me.camera else "Turn off camera"))


async def screen(me: Caller, label: str = "") -> None:
    me.screen = 0 if me.screen else next(me.video_ids)
    me.shares_audio = True
    me.other.watching = bool(me.screen) and me.other.keeps_watching
    await me.press(label or ("Share your screen" if me.screen else "Stop sharing"))
    if me.screen:
        await me.press(GAME if me.shares_game else TEXT)


async def watched_screen(me: Caller) -> None:
    """Start or stop a share that the other caller watches."""
    me.other.keeps_watching = True
    await screen(me)


async def side_panel(me: Caller) -> None:
    """Toggle both videos at once. These buttons have one label, so the page must be up to date."""
    await me.check()
    await camera(me, "Camera")
    await screen(me, "Screen")
    await me.check()


async def watch(me: Caller) -> None:
    if not me.other.screen:
        await screen(me.other)
        await me.check()
    if me.keeps_watching:
        await me.check()
    me.watching = not me.watching
    await me.press("Watch" if me.watching else "Stop watching")


async def mute_stream(me: Caller) -> None:
    await _ensure_watching(me)
    me.stream_muted = not me.stream_muted
    await me.press("Mute stream" if me.stream_muted else "Unmute stream")


async def focus(me: Caller) -> None:
    await _ensure_watching(me)
    await me.check()
    await me.press(f"{me.other.name}'s screen. (Focus|Show grid)")


async def full_screen(me: Caller) -> None:
    await me.press("Full screen")
    await me.check()
    await me.press("Exit full screen")


async def pop_out(me: Caller) -> None:
    await _ensure_watching(me)
    await me.check()
    await me.press("Pop out", "Pop back in")


async def hide_video(me: Caller) -> None:
    """Read a text channel for a while. Without viewers, a WebRTC sender pauses."""
    if me.watching:
        await watch(me)
    await _ensure_camera(me.other)
    await me.check()
    await me.press("general", "Hide video")
    await me.other.until("""() => connections.at(-1).getSenders()[1].getParameters().encodings
      .every(({ active }) => !active)""")
    await me.press("General, voice.*")


async def rejoin(me: Caller) -> None:
    me.other.keeps_watching |= me.other.watching
    me.joined = me.watching = me.keeps_watching = me.other.watching = False
    me.camera = me.screen = 0
    await me.press("Disconnect")
    await me.check()
    me.joined = True
    me.sessions += 1
    await me.press("Join voice|Join call")


async def switch_microphone(me: Caller) -> None:
    me.microphone, me.spare_microphone = me.spare_microphone, me.microphone
    await me.press("Input device", "Default|Fake Audio Input 1")


async def switch_speaker(me: Caller) -> None:
    await me.press("Output device", "Default|Fake Audio Output 1")


async def switch_camera(me: Caller) -> None:
    await _ensure_camera(me)
    me.camera = next(me.video_ids)
    await me.press("Video device", "Default|fake_device_0")


async def switch_window(me: Caller) -> None:
    """Alternate between windows with and without audio."""
    await _ensure_watching(me.other)
    me.screen, me.shares_audio = next(me.video_ids), not me.shares_audio
    await me.press("Stream quality", "Change window")


async def switch_codec(me: Caller) -> None:
    """Alternate between Game and Text."""
    await _ensure_watching(me.other)
    me.shares_game = not me.shares_game
    await me.press("Stream quality", GAME if me.shares_game else TEXT)
    await me.check()
    await me.other.sees_screen(me, me.game_codec if me.shares_game else "VP8")


async def end_captures(me: Caller) -> None:
    """Unplug the camera, and stop sharing with the browser's own button."""
    await _ensure_camera(me)
    await _ensure_watching(me.other)
    await me.check()
    await me.run(f"() => {[me.camera, me.screen]}.forEach(probe.end)")
    me.camera = me.screen = 0
    me.other.watching = False


async def flicker(me: Caller) -> None:
    """Toggle both videos without waiting for the server."""
    for step in (camera, camera, watched_screen, watched_screen) * 2:
        await step(me)


async def reject_offer(me: Caller) -> None:
    """Make the browser reject its next offer. The call reconnects, and viewers keep watching."""
    await _ensure_watching(me.other)
    await me.check()
    await me.run("() => probe.failOnce('setLocalDescription')")
    await camera(me)
    me.sessions += 1
    await me.until(f"() => probe.sessions >= {me.sessions}")


async def fill_slots(me: Caller) -> None:
    """Use the camera with offers as large as those in a full room."""
    await me.run("""() => [...Array(16).fill('audio'), ...Array(21).fill('video')]
      .forEach((kind) => connections.at(-1).addTransceiver(kind, { direction: 'recvonly' }))""")
    await camera(me)
    await _ensure_camera(me)


async def change_network(me: Caller, *, announced: bool = False) -> None:
    """Leave the Wi-Fi. Unless it's `announced`, the browser reports nothing."""
    sockets = await me.run("() => probe.voiceSockets()")
    me.network.change_address()
    if announced:
        await me.run("() => ['offline', 'online'].map((name) => dispatchEvent(new Event(name)))")
    await me.until(f"() => probe.voiceSockets() > {sockets}")


async def time_change_of_network(me: Caller, *, announced: bool) -> list[int]:
    """Return the silence that this caller hears and that the other one hears, in milliseconds."""
    for listener in (me, me.other):
        await listener.run(f"() => probe.timeSilence({listener.other.microphone})")
    await change_network(me, announced=announced)
    return [await listener.until("() => probe.stopTiming()") for listener in (me, me.other)]


async def lose_packets(me: Caller) -> None:
    """Lose about a tenth of all packets, in bursts."""
    enough = me.network.down.lost + 40
    me.network.shape(LOSS_IN_BURSTS)
    while me.network.down.lost < enough:
        await me.check()
    me.network.shape(HOME)


async def tunnel(me: Caller, *, sleeps: bool = False) -> None:
    """Lose the signal until the server gives up, and come back with another address."""
    network = me.network
    network.silence()
    if sleeps:
        await me.run("() => probe.sleep(4000)")
    if network.outage_s < HEARTBEAT_TIMEOUT_S:
        network.time_out()
        await asyncio.sleep(network.outage_s)
        network.change_address()
    else:
        # A real handshake that began in the tunnel succeeds or fails afterward. The link would
        # leave it open for good, and a minute of those takes all of Firefox's connections.
        network.change_address()
        await asyncio.sleep(network.outage_s)
    network.shape(HOME)
    me.sessions += 1
    await me.until(f"() => probe.sessions >= {me.sessions}")


async def sleep(me: Caller) -> None:
    """Close the laptop: the page stands still too, and its clock jumps."""
    await tunnel(me, sleeps=True)


async def block_udp(me: Caller, route: str = "websocket") -> None:
    """Let a firewall close, so that only `route` remains."""
    blocks_tcp = str(route == "websocket").lower()
    await me.run(f"() => {{ allowFallback(); probe.blocksTcp = {blocks_tcp}; }}")
    me.network.block_udp(blocked=True)
    await me.until(f"async () => await probe.route() === '{route}'")


async def unblock_udp(me: Caller) -> None:
    await me.run("() => { probe.blocksTcp = false; }")
    me.network.block_udp(blocked=False)
    await me.until("async () => await probe.route() === 'udp'")


async def _ensure_camera(me: Caller) -> None:
    if not me.camera:
        await camera(me)
        await me.check()


async def _ensure_watching(me: Caller) -> None:
    if not me.other.screen:
        await watched_screen(me.other)
        await me.check()
    elif not me.watching:
        await watch(me)
