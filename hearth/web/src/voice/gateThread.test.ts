import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { startGate } from "./gateThread.ts";

const webAudioTrack = {};
const destination = { stream: { getAudioTracks: () => [webAudioTrack] } };
const context = { audioWorklet: { addModule: vi.fn() }, createMediaStreamDestination: () => destination };

class FakeWorker {
  static latest: FakeWorker;
  onmessage = () => {};
  onerror = () => {};
  postMessage = vi.fn();
  terminate = vi.fn();

  constructor() {
    FakeWorker.latest = this;
  }
}

class FakeNode {
  port = {};
  context = context;
  connect = vi.fn();
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("window", {});
  vi.stubGlobal("Worker", FakeWorker);
  vi.stubGlobal("MediaStreamTrackGenerator", class {});
  vi.stubGlobal("AudioWorkletNode", FakeNode);
});
afterEach(() => void vi.useRealTimers().unstubAllGlobals());

test.each([
  ["starts", false, () => FakeWorker.latest.onmessage()],
  ["fails to load", true, () => FakeWorker.latest.onerror()],
  ["never loads", true, () => vi.advanceTimersByTime(10_000)],
])("a worker that %s is replaced by Web Audio: %s", async (_, isReplaced, happen) => {
  const starting = startGate(() => context as unknown as AudioContext, vi.fn());
  happen();
  expect((await starting).track === webAudioTrack).toBe(isReplaced);
  expect(FakeWorker.latest.terminate).toHaveBeenCalledTimes(Number(isReplaced));
});
