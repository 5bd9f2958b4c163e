import { expect, test } from "vitest";
import { Machine, type Output } from "./machine.ts";

const hello = { op: 10, d: { heartbeat_interval: 40_000 } };
const ready = { op: 0, s: 1, t: "READY", d: { session_id: "abc" } };

function started(): Machine {
  const machine = new Machine("ws://x/gateway", { token: "t" }, () => 0.5);
  expect(machine.start(0)).toEqual([
    { do: "state", state: "connecting" },
    { do: "connect", url: "ws://x/gateway?v=10&encoding=json&compress=deflate-dictionary&spread=1" },
  ]);
  machine.opened(10);
  return machine;
}

function connected(): Machine {
  const machine = started();
  expect(machine.receive(hello, 20)).toEqual([{ do: "send", op: 2, d: { token: "t", priority: "visible" } }]);
  expect(machine.receive(ready, 30)).toEqual([
    { do: "dispatch", name: "READY", d: ready.d },
    { do: "state", state: "ready" },
  ]);
  return machine;
}

const resume: Output = { do: "send", op: 6, d: { token: "t", session_id: "abc", seq: 7, priority: "visible" } };

test("a replaced session isn't resumed", () => {
  const machine = connected();
  expect(machine.replaceSession(40).at(-1)).toMatchObject({ do: "connect" });
  expect(machine.receive(hello, 50)).toMatchObject([{ do: "send", op: 2 }]);
});

test("a cut connection is resumed from the last event", () => {
  const machine = connected();
  machine.receive({ op: 0, s: 7, t: "X", d: {} }, 40);
  expect(machine.closed(1006, 100)).toEqual([{ do: "state", state: "waiting" }]);
  const at = machine.wakeAt() as number;
  expect(at).toBeGreaterThan(100);
  expect(machine.tick(at).at(-1)).toMatchObject({ do: "connect" });
  machine.opened(at);
  expect(machine.receive(hello, at)).toEqual([resume]);
  expect(machine.receive({ op: 0, s: 8, t: "RESUMED", d: {} }, at)).toContainEqual({ do: "state", state: "ready" });
});

test("a lost session is replaced at once, but a refused log-in waits", () => {
  const machine = connected();
  machine.urgent = machine.isHidden = true;
  expect(machine.receive({ op: 9, d: false }, 1000)).toEqual([{ do: "send", op: 2, d: { token: "t", priority: "call" } }]);
  expect(machine.receive({ op: 9, d: false }, 2000)).toEqual([]);
  expect(machine.wakeAt()).toBe(2900);
  expect(machine.tick(2900)).toMatchObject([{ do: "send", op: 2 }]);
});

const FIRST_PAUSE_MS = 212.5;

test.each([
  // After RECONNECT with a spread, after one without, and after a crash.
  [{ urgent: true, isHidden: true }, [0, 0, 0]],
  [{ isHidden: false }, [2400, 0, 0]],
  [{ isHidden: true }, [10400, 0, 10000]],
])("a page with %o returns after %o ms more", (page, extras) => {
  const ends = [{ op: 7, d: { spread_ms: 8000 } }, { op: 7, d: null }, null];
  const pauses = ends.map((end) => {
    const machine = Object.assign(connected(), page);
    machine.receive({ op: 11, d: { spread_ms: 4000 } }, 0);
    if (end) machine.receive(end, 0);
    // The close frame follows RECONNECT.
    machine.closed(1006, 0);
    return Math.round((machine.wakeAt() as number) - FIRST_PAUSE_MS);
  });
  expect(pauses).toEqual(extras);
});

test.each([
  [false, [16_000, 80_000]],
  [true, [132_000, 360_000]],
])("a page that is hidden (%s) requests and downloads after %o ms", (isHidden, delays) => {
  const machine = Object.assign(connected(), { isHidden });
  machine.receive({ op: 11, d: { spread_ms: 8000 } }, 0);
  expect([machine.turnMs("request"), machine.turnMs("download")]).toEqual(delays);
});

test("only a server that has run for a while lowers the spread", () => {
  const machine = connected();
  const after = (op: number, spread_ms?: number) => (machine.receive({ op, d: { ...hello.d, spread_ms } }, 0), machine.spreadMs);
  expect([after(10, 500), after(10, 1), after(11), after(0, 9), after(11, 20)]).toEqual([500, 500, 500, 500, 20]);
});

test("a page that becomes visible leaves the end of the queue, once", () => {
  const machine = started();
  machine.isHidden = true;
  expect(machine.receive(hello, 20)).toMatchObject([{ d: { priority: "hidden" } }]);
  expect(machine.start(30)).toEqual([]);
  machine.isHidden = false;
  expect(machine.start(40)).toMatchObject([{ do: "connect" }]);
  machine.opened(50);
  expect(machine.receive(hello, 50)).toMatchObject([{ d: { priority: "visible" } }]);
  expect(machine.start(60)).toEqual([]);
});

test("a page waits in the queue for as long as its heartbeats are answered", () => {
  const machine = started();
  machine.receive(hello, 20);
  for (let i = 0; i < 5; i += 1) {
    const at = machine.wakeAt() as number;
    expect(machine.tick(at)).toEqual([{ do: "send", op: 1, d: null }]);
    machine.receive({ op: 11, d: null }, at);
  }
});

test("after 4009 it does not resume, after 4004 it does nothing more", () => {
  const machine = connected();
  machine.closed(4009, 100);
  machine.tick(machine.wakeAt() as number);
  expect(machine.receive(hello, 1000)).toEqual([{ do: "send", op: 2, d: { token: "t", priority: "visible" } }]);
  expect(machine.closed(4004, 1000)).toContainEqual({ do: "void", reason: "You were logged out. Log in again." });
  expect(machine.wakeAt()).toBeNull();
  expect(machine.start(2000)).toEqual([]);
});

test("beats carry the last sequence; one without an answer ends the connection", () => {
  const machine = connected();
  const first = machine.wakeAt() as number;
  expect(first).toBe(20 + 20_000);
  expect(machine.tick(first)).toEqual([{ do: "send", op: 1, d: 1 }]);
  machine.receive({ op: 11, d: null }, first);
  const second = machine.wakeAt() as number;
  expect(second - first).toBe(40_000);
  machine.tick(second);
  expect(machine.tick(machine.wakeAt() as number)).toEqual([
    { do: "close", code: 4000 },
    { do: "state", state: "waiting" },
  ]);
});

test("a server that says nothing is left, one that asks for a beat gets it", () => {
  const machine = started();
  expect(machine.tick(machine.wakeAt() as number)[0]).toEqual({ do: "close", code: 4000 });
  const other = connected();
  expect(other.receive({ op: 1, d: null }, 50)).toEqual([{ do: "send", op: 1, d: 1 }]);
  expect(other.receive({ op: 7, d: null }, 60)[0]).toEqual({ do: "close", code: 4000 });
});

test("tries come slower and slower, up to a bound, and at once when asked for", () => {
  const machine = started();
  let now = 0;
  let last = 0;
  for (let i = 0; i < 12; i += 1) {
    machine.closed(1006, now);
    const wait = (machine.wakeAt() as number) - now;
    expect(wait).toBeGreaterThanOrEqual(last);
    expect(wait).toBeLessThanOrEqual(15_000);
    last = wait;
    now = machine.wakeAt() as number;
    machine.tick(now);
  }
  machine.closed(1006, now);
  expect(machine.start(now + 1).at(-1)).toMatchObject({ do: "connect" });
});

test("a page waits longer for a crowded server to answer", () => {
  const machine = connected();
  machine.receive({ op: 7, d: { spread_ms: 8000 } }, 50);
  const at = machine.wakeAt() as number;
  machine.tick(at);
  expect(machine.wakeAt()).toBe(at + 23_000);
});
