import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Fallback } from "./fallback.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function create(probe = () => Promise.resolve(true)) {
  const listener = { expired: vi.fn(), probe: vi.fn(probe), reachable: vi.fn() };
  return { fallback: new Fallback(listener), ...listener };
}

test("a connection in time is kept until it breaks", async () => {
  const { fallback, expired } = create();
  fallback.connecting();
  fallback.connected();
  vi.advanceTimersByTime(60_000);
  expect(expired).not.toHaveBeenCalled();
  fallback.connecting();
  await vi.advanceTimersByTimeAsync(2_000);
  expect([expired.mock.calls.length, fallback.reason]).toEqual([1, "interrupted"]);
});

test.each([[20, 600], [200, 800], [Infinity, 1_000]])("with a round trip of %d ms, ICE gets %d ms", (roundTripMs, graceMs) => {
  const { fallback, expired } = create();
  fallback.setRoundTrip(roundTripMs);
  fallback.connecting();
  vi.advanceTimersByTime(graceMs - 1);
  expect(expired).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(expired).toHaveBeenCalledOnce();
});

test.each(["tcp", "relay", "websocket"] as const)("a call on %s looks for UDP until it is there", async (route) => {
  let works = false;
  const { fallback, probe, reachable } = create(() => Promise.resolve(works));
  fallback.routed(route);
  await vi.advanceTimersByTimeAsync(600_000);
  works = true;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(reachable).toHaveBeenCalledOnce();
  fallback.routed(route);
  fallback.routed("udp");
  probe.mockClear();
  await vi.advanceTimersByTimeAsync(600_000);
  expect(probe).not.toHaveBeenCalled();
});

test("another network is probed at once, even after a failed retry", async () => {
  const { fallback, reachable } = create();
  fallback.engaged();
  await vi.advanceTimersByTimeAsync(2_000);
  fallback.engaged();
  fallback.moved();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(reachable).toHaveBeenCalledTimes(2);
});

test("renegotiation doesn't extend the grace period", () => {
  const { fallback, expired } = create();
  fallback.connecting();
  vi.advanceTimersByTime(900);
  fallback.connecting();
  vi.advanceTimersByTime(100);
  expect([expired.mock.calls.length, fallback.reason]).toEqual([1, "unreachable"]);
});

test("a slow path gets a longer second try, and a third one only much later", async () => {
  const { fallback, expired, reachable } = create();
  fallback.engaged();
  await vi.advanceTimersByTimeAsync(2_000);
  fallback.connecting();
  await vi.advanceTimersByTimeAsync(5_000);
  expect(expired).not.toHaveBeenCalled();
  fallback.engaged();
  await vi.advanceTimersByTimeAsync(59_000);
  expect(reachable).toHaveBeenCalledTimes(1);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(reachable).toHaveBeenCalledTimes(2);
});

test("failing probes back off and never disturb the call", async () => {
  const { fallback, probe, reachable } = create(() => Promise.reject(new Error("rate limited")));
  fallback.engaged();
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect([probe.mock.calls.length, reachable.mock.calls.length]).toEqual([67, 0]);
});

test("a probe that outlives the call is ignored", async () => {
  const { fallback, reachable } = create();
  fallback.engaged();
  vi.advanceTimersByTime(2_000);
  fallback.stop();
  await vi.runAllTimersAsync();
  expect(reachable).not.toHaveBeenCalled();
});
