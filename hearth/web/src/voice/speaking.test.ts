import { afterEach, expect, test, vi } from "vitest";
import type { MicrophoneListener } from "./microphone.ts";
import { Speaking } from "./speaking.ts";
import type { Wishes } from "./talk.ts";

const { make, dropBacklog } = vi.hoisted(() => ({ make: vi.fn(), dropBacklog: vi.fn() }));
vi.mock("./microphone.ts", () => ({ Microphone: { make } }));
vi.mock("./devices.ts", () => ({ onDevices: vi.fn() }));
afterEach(() => void vi.useRealTimers().resetAllMocks());

test.each([[0, 2_100], [3_000, 3_000], [Infinity, 5_100]])("with speech until %d ms, the backlog is dropped once, at %d ms", async (speechMs, expectedMs) => {
  vi.useFakeTimers();
  make.mockResolvedValue({ obey: vi.fn(), open: vi.fn(), dropBacklog });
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
