"""The companion as a desktop app: dialogs, the tray, game status and a program's sound."""

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from playwright.async_api import Browser, expect

from tests.support.companion import PASSPHRASE, Desktop, Program, build_companion, open_desktop
from tests.support.e2e.browser import CHROMIUM, LOW_CPU_ARGS
from tests.support.e2e.calls import Speaker
from tests.support.harness import Client, Server, poll_until, wait_until
from tests.support.requirements import require_program
from tests.support.sound_server import MICROPHONE_HZ, SoundServer
from tests.support.tray import open_tray
from tests.support.variants import variants

pytestmark = pytest.mark.timeout(600)

LEFT_HZ = 3000
RIGHT_HZ = 2100
CALL_HZ = 660
MIN_ECHO_LOSS_DB = 60
MAX_MICROPHONE_DB = -55
"""The microphone's tone would reach -26 dB. The click of a cut stays below this limit."""
FRESH_CAPTURE_S = 5

DETAILS = "<b>Level 3</b> @everyone [a](https://example.org)"
GAME = f"""
import sys
from pypresence import Presence
game = Presence("1234")
game.connect()
game.update(details={DETAILS!r}, buttons=[{{"label": "Buy", "url": "https://example.org"}}])
print("playing", flush=True)
sys.stdin.read()
"""

REAL_AUDIO = """() => {
  delete navigator.mediaDevices.getUserMedia;
  // Chromium's fake screen comes only with fake audio devices.
  navigator.mediaDevices.getDisplayMedia = async () => {
    const canvas = document.createElement('canvas');
    setInterval(() => canvas.getContext('2d').fillRect(0, 0, 9, 9), 500);
    return canvas.captureStream();
  };
}"""

MEASURE_STREAM = """async (frequencies) => {
  const power = (analyser, hertz) => {
    const bins = new Float32Array(analyser.frequencyBinCount);
    analyser.getFloatFrequencyData(bins);
    return Math.max(-200, bins[Math.round(hertz * analyser.fftSize / ears.sampleRate)]);
  };
  const options = { fftSize: 8192, smoothingTimeConstant: 0 };
  const tracks = audioTracks().filter((track) => !isUnused(track)).map((track) => {
    const splitter = new ChannelSplitterNode(ears, { numberOfOutputs: 2 });
    ears.createMediaStreamSource(new MediaStream([track])).connect(splitter);
    return [0, 1].map((channel) =>
      splitter.connect(new AnalyserNode(ears, options), channel));
  });
  const rounds = [];
  for (let i = 0; i < 15; i += 1) {
    await new Promise((done) => setTimeout(done, 200));
    const levels = tracks.map((channels) =>
      channels.map((analyser) => frequencies.map((hertz) => power(analyser, hertz))));
    rounds.push(levels.sort((a, b) => b[0][0] - a[0][0])[0]);
  }
  const median = (values) => values.sort((a, b) => a - b)[values.length >> 1];
  return [0, 1].map((channel) =>
    frequencies.map((_, index) => median(rounds.map((round) => round[channel][index]))));
}"""
"""The median levels in dB, by channel, of the track in which the first frequency is loudest."""

WATCH_TONE = """(hertz) => {
  window.loudestDb = -200;
  for (const track of audioTracks().filter((track) => !isUnused(track))) {
    const analyser = new AnalyserNode(ears, { fftSize: 4096, smoothingTimeConstant: 0 });
    ears.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    const bins = new Float32Array(analyser.frequencyBinCount);
    setInterval(() => {
      analyser.getFloatFrequencyData(bins);
      loudestDb = Math.max(loudestDb, bins[Math.round(hertz * analyser.fftSize / ears.sampleRate)]);
    }, 20);
  }
}"""
"""Keeps the highest level that a frequency reaches from now on."""

HANG = "() => { for (const end = Date.now() + 1500; Date.now() < end; ); }"


async def launch_audible(browser: Browser, desktop: Desktop) -> Browser:
    """Start a Chromium that uses the desktop's sound server."""
    return await browser.browser_type.launch(
        executable_path=CHROMIUM,
        args=[arg for arg in LOW_CPU_ARGS if "fake-device" not in arg],
        ignore_default_args=["--mute-audio"],
        env=desktop.env,
    )


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build_companion(tmp_path_factory.mktemp("companion"))


def kill_children(program: Program) -> None:
    for children in Path(f"/proc/{program.process.pid}/task").glob("*/children"):
        for pid in children.read_text().split():
            os.kill(int(pid), signal.SIGKILL)


async def start_game(desktop: Desktop, home: Path) -> Program:
    script = home / "Chess.py"
    script.write_text(GAME)
    await wait_until((desktop.runtime_dir / "discord-ipc-0").exists)
    game = desktop.start(sys.executable, str(script))
    await game.prints("playing")
    return game


async def test_setup_calls_and_games_need_no_terminal(
    server: Server, browser: Browser, clients: Callable[[str], Client], built: Path, tmp_path: Path
) -> None:
    require_program("zenity")
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 0)
    await ann.page.get_by_role("button", name="Settings", exact=True).click()
    await ann.page.get_by_role("link", name="Voice and video").click()
    await ann.page.get_by_role("button", name="Pair a remote").click()
    async with open_desktop(tmp_path) as desktop, open_tray(desktop) as tray:
        companion = desktop.start(built, stdin=subprocess.DEVNULL)
        await desktop.answer_dialog(await ann.page.get_by_label("Pairing link").input_value())
        for answer in ("", PASSPHRASE, PASSPHRASE):  # The first dialog warns about HTTP.
            await desktop.answer_dialog(answer)
        for key in ("F8", "Escape", "Escape"):
            await desktop.answer_dialog(key=key)
        await companion.prints("Push to talk: F8")
        await desktop.answer_dialog()
        await expect(ann.page.get_by_text("Can show which game")).to_be_visible()
        await ann.page.get_by_role("button", name="Close settings").click()

        await tray.click(companion, "Start at login")
        await tray.shows(companion, "Start at login", is_checked=True)
        entry = tmp_path / ".config/autostart/org.hearth.Companion.desktop"
        assert f'Exec="{built}"\n' in entry.read_text()

        # Until it's turned on, games find nothing.
        assert not [*desktop.runtime_dir.glob("discord-ipc-*")]
        await tray.click(companion, f"127.0.0.1:{server.port} > Show game status")
        game = await start_game(desktop, tmp_path)
        playing = bob.page.get_by_text("Playing Chess")
        await playing.click()
        details = bob.page.get_by_text(DETAILS, exact=True)
        await expect(details).to_be_visible()
        await expect(details.locator("*")).to_have_count(0)
        await bob.page.keyboard.press("Escape")
        owner = clients("ann")
        for status, count in (("invisible", 0), ("online", 1)):
            await owner.patch("/users/@me/settings", {"status": status})
            await expect(playing).to_have_count(count)
        await tray.click(companion, "Rename Chess…")
        await desktop.answer_dialog("Chess 2")
        await expect(playing).to_have_text("Playing Chess 2")
        game.process.kill()
        await expect(playing).to_have_count(0)

        await tray.shows(companion, "Mute", is_enabled=False)
        await ann.join("General")
        await tray.shows(companion, "In a call")
        await tray.click(companion, "Mute")
        await tray.shows(companion, "Mute", is_checked=True)
        await ann.page.get_by_role("button", name="Unmute", exact=True).first.click()
        await tray.shows(companion, "In a call")
        for state in ("In a call, deafened", "In a call"):
            await tray.click(companion, "Deafen")
            await tray.shows(companion, state)
        await ann.leave()
        await tray.shows(companion, "Not in a call")

        await start_game(desktop, tmp_path)
        await expect(playing).to_be_visible()
        companion.process.kill()
        await wait_until(lambda: not [*desktop.runtime_dir.glob("discord-ipc-*")])
        await expect(playing).to_have_count(0, timeout=60_000)
        assert ann.faults == bob.faults == []


@pytest.mark.parametrize("kind", ["pulseaudio", "pipewire"])
async def test_the_device_has_only_one_program_and_a_crash_leaves_nothing(
    kind: str, clients: Callable[[str], Client], built: Path, tmp_path: Path
) -> None:
    async with open_desktop(tmp_path) as desktop, open_tray(desktop) as tray:
        sound = SoundServer(desktop)
        await sound.start(kind)
        modules = await sound.pactl("list short modules")
        name = 'Bob\'s "game"'
        label = "Hearth stream: Bob’s ”game”"
        others = {LEFT_HZ, RIGHT_HZ, CALL_HZ, MICROPHONE_HZ}

        async def choose_game(companion: Program) -> None:
            async def has_device() -> bool:
                return f"Description: {label}\n" in await desktop.run("pactl", "list", "sources")

            await tray.click(companion, f"Stream sound > {name}")
            await poll_until(has_device)
            await sound.carries("hearth_stream", {LEFT_HZ}, {RIGHT_HZ}, others)

        async def is_clean() -> bool:
            return "hearth" not in await sound.pactl("list short modules")

        game = sound.play(name, LEFT_HZ, RIGHT_HZ)
        sound.play("Browser", CALL_HZ, CALL_HZ)
        companion = await desktop.start_paired(built, clients("ann"))
        await choose_game(companion)
        await sound.carries("speakers.monitor", {LEFT_HZ, CALL_HZ}, {RIGHT_HZ, CALL_HZ}, others)
        assert await sound.pactl("get-default-sink") == "speakers"

        # The game restarts, and then the player puts on headphones.
        game.process.terminate()
        await sound.carries("hearth_stream", set(), set(), others)
        sound.play(name, LEFT_HZ, RIGHT_HZ)
        await sound.carries("hearth_stream", {LEFT_HZ}, {RIGHT_HZ}, others)
        await sound.pactl("set-default-sink headphones")
        everything = "headphones.monitor", {LEFT_HZ, CALL_HZ}, {RIGHT_HZ, CALL_HZ}, others
        await sound.carries(*everything)
        await sound.carries("hearth_stream", {LEFT_HZ}, {RIGHT_HZ}, others)

        # The system can't move the call to an output of the companion, because it has none.
        assert "hearth" not in await sound.pactl("list short sinks")

        # Whoever records the device must not be handed the microphone.
        recorder = desktop.start("parec", "--device=hearth_stream", "--verbose", os.devnull)
        await recorder.prints("Connected to device hearth_stream")
        companion.process.kill()
        await poll_until(is_clean)
        await wait_until(lambda: recorder.process.poll() is not None)
        await sound.carries(*everything)

        # If the helper process dies too, the next start cleans up.
        companion = await desktop.start_paired(built, clients("ann"))
        await choose_game(companion)
        companion.process.send_signal(signal.SIGSTOP)
        kill_children(companion)
        companion.process.kill()
        await sound.carries(*everything)
        assert not await is_clean()
        await desktop.start_paired(built, clients("ann"))
        await poll_until(is_clean)
        assert await sound.pactl("list short modules") == modules


@pytest.mark.parametrize("kind", variants("pulseaudio", "pipewire"))
async def test_a_viewer_hears_the_game_far_above_the_calls_echo(
    kind: str,
    server: Server,
    browser: Browser,
    clients: Callable[[str], Client],
    built: Path,
    tmp_path: Path,
) -> None:
    async with open_desktop(tmp_path) as desktop, open_tray(desktop) as tray:
        sound = SoundServer(desktop)
        await sound.start(kind)
        sound.play("Chess", LEFT_HZ, RIGHT_HZ)
        companion = await desktop.start_paired(built, clients("ann"))
        async with await launch_audible(browser, desktop) as audible:
            ann = await Speaker.come(audible, server, "ann", 0, REAL_AUDIO)
            bob = await Speaker.come(browser, server, "bob", CALL_HZ)
            await ann.join("General")
            await bob.join("General")
            await ann.page.get_by_role("button", name="Mute", exact=True).first.click()
            # The device appears in the middle of the call.
            await tray.click(companion, "Stream sound > Chess")
            await tray.shows(companion, "Stream sound > Chess", is_checked=True)
            await ann.share_screen()
            await bob.page.get_by_role("button", name="Watch ann's live stream").click()
            await bob.until(f"tones().some((hertz) => hertz > {RIGHT_HZ - 50})")
            # The streamer's speakers play the call. Its codec's noise would count as other tones.
            await sound.carries("speakers.monitor", {CALL_HZ}, {CALL_HZ}, set())

            # A jitter buffer that is still adapting adds noise at all frequencies. An echo stays.
            for _ in range(3):
                left, right = await bob.page.evaluate(MEASURE_STREAM, [LEFT_HZ, RIGHT_HZ, CALL_HZ])
                echo_loss_db = min(left[0] - left[2], right[1] - right[2])
                if echo_loss_db >= MIN_ECHO_LOSS_DB:
                    break
            assert echo_loss_db >= MIN_ECHO_LOSS_DB
            assert left[0] - right[0] > 20, "the stream is mono"

            # After a crash, the stream has no sound, and not that of the muted microphone.
            companion.process.kill()
            await bob.hears()
            await asyncio.sleep(2)
            assert await bob.page.evaluate("tones()") == []
            assert ann.faults == bob.faults == []


@pytest.mark.parametrize("kind", variants("pulseaudio", "pipewire"))
async def test_a_viewer_never_hears_the_microphone_in_place_of_another_programs_device(
    kind: str, server: Server, browser: Browser, tmp_path: Path
) -> None:
    # The tray brings the session bus that PipeWire's session manager needs.
    async with open_desktop(tmp_path) as desktop, open_tray(desktop):
        sound = SoundServer(desktop)
        await sound.start(kind)
        sound.play("Chess", LEFT_HZ, LEFT_HZ, "--device=headphones")
        add_cable = (
            "load-module module-remap-source source_name=cable master=headphones.monitor"
            " source_properties=device.description=Cable"
        )
        module = await sound.pactl(add_cable)
        async with await launch_audible(browser, desktop) as audible:
            ann = await Speaker.come(audible, server, "ann", 0, REAL_AUDIO)
            bob = await Speaker.come(browser, server, "bob", 0)
            await ann.join("General")
            await bob.join("General")
            await ann.page.get_by_role("button", name="Mute", exact=True).first.click()
            await ann.page.get_by_role("button", name="Share your screen").click()
            await ann.page.get_by_role("menuitem", name="Audio source").click()
            await ann.page.get_by_role("menuitemradio", name="Cable").click()
            await ann.share_screen()
            await bob.page.get_by_role("button", name="Watch ann's live stream").click()
            for hangs in (False, True):
                await bob.hears(LEFT_HZ)
                await bob.page.evaluate(WATCH_TONE, MICROPHONE_HZ)
                await asyncio.gather(
                    ann.page.evaluate(HANG if hangs else "null"),
                    sound.pactl(f"unload-module {module}"),
                )
                await bob.hears()
                await asyncio.sleep(1)
                assert await bob.page.evaluate("loudestDb") < MAX_MICROPHONE_DB
                module = await sound.pactl(add_cable)

            # A script recreates the device so quickly that the list of devices never changes.
            await bob.hears(LEFT_HZ)
            await asyncio.sleep(FRESH_CAPTURE_S)
            await sound.move_capture("cable", "microphone")
            await poll_until(lambda: sound.find_captures("cable"))
            await bob.hears(LEFT_HZ)

            # A capture of the default input would follow the default back to the microphone.
            await sound.pactl("set-default-source cable")
            await expect(ann.page.get_by_text("Can't stream Cable while")).to_be_visible()
            await bob.hears()
            await bob.page.evaluate(WATCH_TONE, MICROPHONE_HZ)
            await sound.pactl("set-default-source microphone")
            await asyncio.sleep(1)
            assert await bob.page.evaluate("loudestDb") < MAX_MICROPHONE_DB
            assert ann.faults == bob.faults == []
