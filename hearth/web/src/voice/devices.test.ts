import { afterEach, expect, test, vi } from "vitest";
import { DEFAULT_STREAM_QUALITY } from "../core/voice/quality.ts";
import { openScreen, screenOptions, why } from "./devices.ts";

afterEach(() => void vi.unstubAllGlobals());

test("each failure has a name and a way out", () => {
  expect(why("NotAllowedError", "microphone")).toMatchObject({ text: "Microphone access is blocked.", again: true });
  expect(why("NotReadableError", "camera").text).toBe("Another app is using your camera.");
  expect(why("NotFoundError", "microphone").text).toBe("No microphone found.");
  expect(why("OddError", "screen").text).toContain("OddError");
});

test("a shared screen never sends the call's own voices back", () => {
  for (const restrictOwnAudio of [true, undefined]) {
    const { audio, systemAudio, windowAudio } = screenOptions({ restrictOwnAudio });
    expect(audio.restrictOwnAudio).toBe(true);
    expect(systemAudio).toBe(restrictOwnAudio ? "include" : "exclude");
    expect(windowAudio).toBe(restrictOwnAudio ? "window" : "exclude");
  }
});

test.each([
  ["loopback", false, true],
  ["loopbackWithoutChrome", true, false],
  ["applicationLoopback:42", false, false],
  ["web-contents-media-stream://1:2", false, false],
])("sound from %s with restrictOwnAudio %s is left out: %s", async (deviceId, restrictOwnAudio, isLeftOut) => {
  const [stop, removeTrack, notify] = [vi.fn(), vi.fn(), vi.fn()];
  const sound = { stop, getSettings: () => ({ deviceId, restrictOwnAudio }) };
  const getDisplayMedia = async () => ({ getVideoTracks: () => [], getAudioTracks: () => [sound], removeTrack });
  vi.stubGlobal("isSecureContext", true);
  vi.stubGlobal("RTCPeerConnection", {});
  vi.stubGlobal("navigator", { mediaDevices: { getDisplayMedia, getSupportedConstraints: () => ({ restrictOwnAudio: true }) } });
  await openScreen(DEFAULT_STREAM_QUALITY, notify);
  for (const effect of [stop, removeTrack, notify]) expect(effect).toHaveBeenCalledTimes(Number(isLeftOut));
});
