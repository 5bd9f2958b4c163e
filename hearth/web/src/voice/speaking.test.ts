import { afterEach, expect, test, vi } from "vitest";
import type { MicrophoneListener } from "./microphone.ts";
import { Speaking } from "./speaking.ts";
import type { Wishes } from "./talk.ts";

const { make, dropBacklog } = vi.hoisted(() => ({ make: vi.fn(), dropBacklog: vi.fn() }));
vi.mock("./microphone.ts", () => ({ Microphone: { make } }));
vi.mock("./devices.ts", () => ({ onDevices: vi.fn() }));
afterEach(() => void vi.useRealTimers().unstubAllGlobals().resetAllMocks());

test.each([[0, 2_100], [3_000, 3_000], [Infinity, 5_100]])("with speech until %d ms, the backlog is dropped once, at %d ms", async (speechMs, expectedMs) => {
  vi.useFakeTimers();
  make.mockResolvedValue({ obey: vi.fn(), open: () => true, isLive: true, dropBacklog });
  const speaking = new Speaking({} as Wishes, { track: vi.fn(), sends: vi.fn(), microphone: vi.fn(), plain: vi.fn() });
  const [listener] = make.mock.lastCall as [MicrophoneListener];
  const droppedAt: number[] = [];
  await vi.advanceTimersByTimeAsync(0);
  speaking.disturbed();
  for (let ms = 0; ms < 12_000; ms += 100) {
    dropBacklog.mockImplementation(() => droppedAt.push(ms));
    listener.level(-20, ms < speechMs);
    vi.advanceTimersByTime(100);
  }
  expect(droppedAt).toEqual([expectedMs]);
});

function start(prompt = Promise.resolve()) {
  vi.useFakeTimers();
  vi.stubGlobal("document", { hidden: false });
  vi.stubGlobal("navigator", { maxTouchPoints: 5 });
  const mic = { isLive: false, obey: vi.fn(), close: vi.fn(), dropBacklog, open: (): Promise<boolean> => prompt.then(() => (mic.isLive = true)) };
  make.mockResolvedValue(mic);
  let problem = "";
  new Speaking({} as Wishes, { track: vi.fn(), sends: vi.fn(), microphone: (failure) => (problem = failure?.text ?? ""), plain: vi.fn() });
  /** Let time pass with this input level, or with a stopped audio thread. */
  async function problemAfter(seconds: number, db: number | null = -40): Promise<string> {
    for (let i = 0; i < seconds; i += 1) {
      if (db !== null) (make.mock.lastCall as [MicrophoneListener])[0].level(db, false);
      await vi.advanceTimersByTimeAsync(1_000);
    }
    return problem;
  }
  return { mic, problemAfter };
}

test("an unanswered prompt is reported until it's answered", async () => {
  let allow = () => {};
  const { problemAfter } = start(new Promise((resolve) => (allow = resolve)));
  expect([await problemAfter(1), await problemAfter(20)]).toEqual(["", "Waiting for your microphone."]);
  allow();
  expect(await problemAfter(1)).toBe("");
});

test.each([true, false])("a muted device is reported, and reopened only after the background (hidden: %s)", async (hidden) => {
  const { mic, problemAfter } = start();
  await problemAfter(1);
  vi.stubGlobal("document", { hidden });
  mic.isLive = false;
  expect(await problemAfter(20)).toContain(hidden ? "in the background" : "turned off");
  vi.stubGlobal("document", { hidden: false });
  expect((await problemAfter(2)) === "").toBe(hidden);
});

test("processing that stops is reported, and rebuilt once", async () => {
  const { problemAfter } = start();
  expect(await problemAfter(60, null)).toContain("turned off");
  expect(make).toHaveBeenCalledTimes(2);
  expect(await problemAfter(1)).toBe("");
});

test("a device that never delivers a signal is connected again", async () => {
  await start().problemAfter(60, -100);
  expect(dropBacklog).toHaveBeenCalledOnce();
});
