"""A browser's microphone and speakers, for tests that leave the page's media APIs alone."""

import asyncio
import wave
from array import array
from math import pi, sin
from pathlib import Path

from playwright.async_api import Page

from tests.support.e2e.calls import NEAR_HZ, WAIT_S

SAMPLE_RATE = 48_000
MIN_READINGS = 10
"""How often a pitch must be heard. A sound effect is too short for that."""

RECORD_TAB = """async () => {
  const audio = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };
  const options = { preferCurrentTab: true, audio, video: { width: 16, frameRate: 1 } };
  const tab = await navigator.mediaDevices.getDisplayMedia(options);
  const context = new AudioContext();
  const analyser = new AnalyserNode(context, { fftSize: 16384, smoothingTimeConstant: 0 });
  const source = context.createMediaStreamSource(tab);
  source.connect(analyser);
  return { source, analyser };
}"""

LOUDEST_HZ = """({ analyser }) => {
  const levels = new Float32Array(analyser.frequencyBinCount);
  analyser.getFloatFrequencyData(levels);
  const peak = Math.max(...levels);
  return peak > -60 ? levels.indexOf(peak) * analyser.context.sampleRate / analyser.fftSize : 0;
}"""


def audio_args(recording: Path, hertz: int) -> list[str]:
    """Write a recording, and return the Chromium arguments that play it into the microphone."""
    samples = array("h")
    for index in range(SAMPLE_RATE):
        time_s = index / SAMPLE_RATE
        # Noise suppression removes a steady tone, so this one comes in syllables.
        volume = max(0, sin(4 * pi * time_s))
        samples.append(round(16_000 * volume * sin(2 * pi * hertz * time_s)))
    with wave.open(str(recording), "wb") as file:
        file.setnchannels(1)
        file.setsampwidth(samples.itemsize)
        file.setframerate(SAMPLE_RATE)
        file.writeframes(samples.tobytes())
    return [
        f"--use-file-for-fake-audio-capture={recording}",
        "--auto-accept-this-tab-capture",
        "--disable-audio-output",
    ]


async def expect_sound(page: Page, hertz: int) -> None:
    """Wait until the tab's audio output has this pitch. The browser needs `audio_args`."""
    recorder = await asyncio.wait_for(page.evaluate_handle(RECORD_TAB), WAIT_S)
    heard: list[int] = []
    try:
        async with asyncio.timeout(2 * WAIT_S):
            while sum(abs(pitch - hertz) < NEAR_HZ for pitch in heard) < MIN_READINGS:
                await asyncio.sleep(0.2)
                heard.append(round(await recorder.evaluate(LOUDEST_HZ)))
    except TimeoutError:
        raise AssertionError(f"the tab plays {sorted(set(heard))} Hz, not {hertz}") from None
