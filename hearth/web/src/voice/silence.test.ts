import { afterEach, expect, test, vi } from "vitest";
import type { MicrophoneListener } from "./microphone.ts";
import { Speaking } from "./speaking.ts";
import type { Wishes } from "./talk.ts";

const { make } = vi.hoisted(() => ({ make: vi.fn() }));
vi.mock("./microphone.ts", () => ({ Microphone: { make } }));
vi.mock("./devices.ts", () => ({ onDevices: vi.fn() }));
afterEach(() => void vi.useRealTimers().unstubAllGlobals().resetAllMocks());

/** One step of a 16-bit sample. */
const QUIET_ROOM = 2 ** -15;

function start(userAgent = "Android") {
  const page = { hidden: false };
  let frames: ReadableStreamDefaultController | undefined;
  vi.useFakeTimers();
  vi.stubGlobal("document", page);
  vi.stubGlobal("navigator", { userAgent });
  vi.stubGlobal("matchMedia", () => ({ matches: false }));
  vi.stubGlobal(
    "MediaStreamTrackProcessor",
    class {
      readable = new ReadableStream({ start: (controller) => (frames = controller), cancel: () => (frames = undefined) });
    },
  );
  const open = vi.fn(() => (mic.deviceTrack = { readyState: "live" }));
  const mic = { isLive: true, deviceTrack: {}, obey: vi.fn(), dropBacklog: vi.fn(), open };
  make.mockResolvedValue(mic);
  const microphone = vi.fn();
  new Speaking({} as Wishes, { track: vi.fn(), sends: vi.fn(), microphone, plain: vi.fn() });
  /** Deliver frames of this amplitude, which noise suppression always removes. Returns whether the user counts as muted. */
  async function isMutedAfter(seconds: number, amplitude: number): Promise<boolean> {
    const copyTo = (samples: Float32Array) => samples.fill(amplitude, -1);
    for (let i = 0; i < seconds * 10; i += 1) {
      frames?.enqueue({ numberOfFrames: 800, numberOfChannels: 1, sampleRate: 8_000, copyTo, close() {} });
      (make.mock.lastCall as [MicrophoneListener])[0].level(-100, false);
      await vi.advanceTimersByTimeAsync(100);
    }
    return microphone.mock.lastCall?.[0] !== null;
  }
  return { page, open, isMutedAfter };
}

test.each([
  ["Android", true, 0, true],
  ["Android", true, QUIET_ROOM, false],
  ["Android", false, 0, false],
  ["Windows", true, 0, false],
])("on %s (hidden: %s), a microphone that stays at %d counts as muted: %s", async (userAgent, hidden, amplitude, expected) => {
  const { page, isMutedAfter } = start(userAgent);
  page.hidden = hidden;
  expect([await isMutedAfter(3, amplitude), await isMutedAfter(20, amplitude)]).toEqual([false, expected]);
});

test("a signal ends the mute at once, and the next lock starts it again", async () => {
  const { page, open, isMutedAfter } = start();
  for (let locks = 0; locks < 2; locks += 1) {
    page.hidden = true;
    expect(await isMutedAfter(5, 0)).toBe(true);
    page.hidden = false;
    expect([await isMutedAfter(0.1, QUIET_ROOM), await isMutedAfter(2, QUIET_ROOM)]).toEqual([false, false]);
  }
  expect(open).toHaveBeenCalledOnce();
});

test("the faint noise that echo cancellation adds while others talk doesn't hide the silence, but a voice ends it", async () => {
  const { page, isMutedAfter } = start();
  page.hidden = true;
  for (let sentences = 0; sentences < 4; sentences += 1) {
    await isMutedAfter(2, 2e-4);
    await isMutedAfter(1, 0);
  }
  expect([await isMutedAfter(2, 2e-4), await isMutedAfter(0.1, 0.05)]).toEqual([true, false]);
});

test("a microphone that stays silent after the return is opened again, once", async () => {
  const { page, open, isMutedAfter } = start();
  page.hidden = true;
  await isMutedAfter(10, 0);
  expect(open).toHaveBeenCalledOnce();
  page.hidden = false;
  expect(await isMutedAfter(10, 0)).toBe(false);
  expect(open).toHaveBeenCalledTimes(2);
});
