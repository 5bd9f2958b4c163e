import { afterEach, expect, test, vi } from "vitest";
import { announce, type LinkEvent } from "../core/api/link.ts";
import { Recovery } from "./recovery.ts";

type Step = LinkEvent | "answered" | "stalled" | "disconnected" | "quiet" | "stop" | number;

afterEach(() => void vi.useRealTimers());

test.each<[string, Step[], string]>([
  ["a new network gets a new path, even if the old one works", ["moved", "answered", "answered"], "moved ping ice"],
  ["a dead network gets a new socket, and then a new path", ["suspect", "dead", "answered"], "ping moved reconnect ice"],
  ["a call that works outlives its gateway", ["suspect", "answered", "dead"], "ping"],
  ["a socket that dies alone is replaced", ["stalled", "alive", 3000], "ping late reconnect"],
  ["a slow link keeps its socket", ["suspect", 20_000, "alive", 2000, "answered", 20_000], "ping late"],
  ["a lasting stall restarts ICE once", ["stalled", "answered", 5000, "stalled", "answered"], "ping ice"],
  [
    "a path that the browser gives up is always replaced",
    ["stalled", "answered", "disconnected", "answered"],
    "ping ice ping ice",
  ],
  [
    "a pause in speech costs a heartbeat a second",
    ["quiet", "answered", 900, "quiet", 100, "quiet", "answered", 5000],
    "ping ping",
  ],
  [
    "a network that changes without an event is noticed",
    ["quiet", 450, "quiet", "dead", "answered"],
    "ping late moved reconnect ice",
  ],
  ["a slow link gets more time", ["quiet", 400, "answered", 600, "quiet", 400, "answered", 600, "quiet", 1000], "ping ping ping"],
  ["a returning network ends the pause", ["recovered"], "hurry"],
  ["a call that has ended does nothing", ["quiet", "alive", "stop", "moved", "recovered", 20_000], "ping"],
])("%s", (_, steps, expected) => {
  vi.useFakeTimers();
  const done: string[] = [];
  const recovery = new Recovery({
    ping: () => done.push("ping") > 0,
    reconnect: () => done.push("reconnect"),
    hurry: () => done.push("hurry"),
    late: () => done.push("late"),
    moved: () => done.push("moved"),
    restartIce: () => done.push("ice"),
  });
  for (const step of steps) {
    if (typeof step === "number") vi.advanceTimersByTime(step);
    else if (step === "quiet") recovery.quiet();
    else if (step === "answered" || step === "stalled" || step === "disconnected" || step === "stop") recovery[step]();
    else announce(step);
  }
  recovery.stop();
  expect(done.join(" ")).toBe(expected);
});
