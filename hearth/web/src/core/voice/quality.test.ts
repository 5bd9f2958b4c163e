import { expect, test } from "vitest";
import { DEFAULT_STREAM_QUALITY, encodersFor, FRAME_RATES, RESOLUTIONS, screenConstraints } from "./quality.ts";

test("the channel sets the voice bitrate and the camera quality", () => {
  const auto = encodersFor({ video_quality_mode: 1 }, DEFAULT_STREAM_QUALITY);
  const full = encodersFor({ bitrate: 8000, video_quality_mode: 2 }, DEFAULT_STREAM_QUALITY);
  expect([auto.microphone.maxBitrate, full.microphone.maxBitrate]).toEqual([64_000, 8000]);
  expect(auto.camera).toEqual({ maxBitrate: 1_700_000 });
  expect(full.camera).toEqual({ maxBitrate: 2_500_000, degradationPreference: "maintain-resolution" });
});

test.each(FRAME_RATES)("at %i fps, the bitrate rises with the resolution up to the limit", (frameRate) => {
  const bitrates = RESOLUTIONS.map(
    (height) => encodersFor(undefined, { height, frameRate, contentHint: "motion" }).screen.maxBitrate,
  );
  expect(bitrates).toEqual(bitrates.toSorted((a, b) => a - b));
  expect(bitrates[0]).toBeLessThan(2_000_000);
  expect(bitrates.at(-1)).toBeLessThanOrEqual(8_000_000);
});

test("only the source resolution has no height limit", () => {
  expect(screenConstraints(DEFAULT_STREAM_QUALITY).height).toEqual({ max: 1080 });
  expect(screenConstraints({ ...DEFAULT_STREAM_QUALITY, height: null })).toEqual({ frameRate: { ideal: 30, max: 30 } });
});
