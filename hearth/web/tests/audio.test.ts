// The client's sounds under the rules of Safari and iOS.
import { globSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { installWebKit } from "./support/webkit.ts";

/** Every file that creates a player or a context, and what starts it in WebKit. */
const PLAYERS = {
  unlockedByAnEarlierGesture: ["effects.ts", "clip.ts"],
  keepPlaying: ["output.ts", "hearing.ts", "microphone.ts", "recorder.ts", "transport.ts", "Tile.tsx", "guardedInput.ts"],
  itsOwnPlayButton: ["VoiceMessage.tsx", "Player.tsx", "EmbedMedia.tsx"],
  nothingAudible: ["microphoneContext.ts", "LoopingVideo.tsx", "Preview.tsx"],
};

afterEach(() => void vi.useRealTimers().unstubAllGlobals());

test("every source of sound has a way to start in WebKit", () => {
  const files = globSync(`${import.meta.dirname}/../src/**/*.{ts,tsx}`)
    .filter((path) => !path.includes(".test."))
    .map((path) => ({ name: basename(path), code: readFileSync(path, "utf8") }))
    .filter(({ code }) => /new Audio(Context)?\(|microphoneContext\(|<(audio|video)\s/.test(code));
  expect(files.map(({ name }) => name).sort()).toEqual(Object.values(PLAYERS).flat().sort());
  const kept = files.filter(({ code }) => code.includes("keepPlaying(")).map(({ name }) => name);
  expect(kept.sort()).toEqual(PLAYERS.keepPlaying.toSorted());
});

describe.each([
  ["iPhone", "iPhone", 5],
  ["iPad", "MacIntel", 5],
  ["Mac", "MacIntel", 0],
] as const)("%s", (_, platform, touchPoints) => {
  async function openPage() {
    vi.resetModules();
    const effects = await import("../src/voice/playback/effects.ts");
    const { play } = await import("../src/voice/sounds.ts");
    const { playClip } = await import("../src/voice/playback/clip.ts");
    const resume = await import("../src/voice/playback/resume.ts");
    vi.useFakeTimers();
    const webkit = installWebKit(platform, touchPoints);
    effects.unlockEffectsOnGesture();
    const clip = (source: string) =>
      playClip({ source, volume: 0.3, speaker: "", maxMs: 5_000, signal: new AbortController().signal });
    return { ...webkit, ...effects, ...resume, play, clip };
  }

  test("a ringtone is dropped before the first gesture, and plays long after it", async () => {
    const page = await openPage();
    await Promise.all([page.play("ring", ""), vi.advanceTimersByTimeAsync(10_000)]);
    expect(page.canPlayEffects()).toBe(false);
    await page.clickAndWait(60_000);
    expect([page.heard, page.contexts[0]?.state, page.canPlayEffects()]).toEqual([[], "suspended", true]);
    await page.play("ring", "");
    expect(page.heard).toHaveLength(3);
  });

  test("a gesture replaces a context that is stuck in an interruption", async () => {
    const page = await openPage();
    await page.clickAndWait(0);
    await page.contexts[0]?.enter("interrupted");
    expect(page.canPlayEffects()).toBe(false);
    await page.play("mention", "");
    await page.clickAndWait(60_000);
    await page.play("mute", "");
    expect(page.heard).toHaveLength(1);
  });

  test.each([0, 60_000])("a clip has its volume %d ms after a gesture, or reports its codec", async (ms) => {
    const page = await openPage();
    await page.clickAndWait(ms);
    await page.clip("horn.mp3");
    await expect(page.clip("horn.ogg")).rejects.toThrow("EncodingError");
    expect(page.heard).toEqual([0.3]);
  });

  test("a call's context restarts if its clock freezes", async () => {
    const page = await openPage();
    const context = new AudioContext();
    page.keepPlaying(context);
    await page.clickAndWait(0);
    Object.assign(context, { isFrozen: true });
    for (const isStopped of [false, true, false]) {
      expect(page.resumeAudio()).toBe(isStopped);
      await vi.advanceTimersByTimeAsync(2_000);
    }
  });
});
