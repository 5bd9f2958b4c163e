// The spare socket of a real connection, with the browser's sockets and clock replaced.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { watchNetwork } from "./network.ts";
import { Connection } from "./socket.ts";
import { Spare } from "./spare.ts";

let sockets: Socket[] = [];

class Socket extends EventTarget {
  static readonly OPEN = 1;
  readyState = 0;
  code: number | undefined;
  readonly sent: number[] = [];
  onopen?: () => void;
  onmessage?: (event: { data: string }) => void;

  constructor() {
    super();
    sockets.push(this);
  }

  send(text: string): void {
    this.sent.push((JSON.parse(text) as { op: number }).op);
  }

  close(code?: number): void {
    this.readyState = 3;
    this.code = code;
  }

  say(payload: object): void {
    this.onmessage?.({ data: JSON.stringify(payload) });
    this.dispatchEvent(new Event("message"));
  }

  async greet(): Promise<void> {
    this.readyState = 1;
    this.onopen?.();
    await Promise.resolve();
    this.say({ op: 10, d: { heartbeat_interval: 1e12 } });
  }
}

beforeEach(() => {
  sockets = [];
  vi.useFakeTimers();
  const nothing = () => {};
  const events = { addEventListener: nothing, removeEventListener: nothing };
  const page = { WebSocket: Socket, window: {}, location: { origin: "https://chat" }, document: { visibilityState: "visible", ...events }, ...events };
  for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

/** Return a ready connection, its socket, and a function that lets a silent call go on. */
async function inCall(roundTripMs = 0): Promise<[Connection, Socket, (ms: number) => void]> {
  const connection = new Connection("token", { dispatch() {}, state() {}, void() {} });
  const first = sockets[0] as Socket;
  await first.greet();
  first.say({ op: 0, t: "READY", s: 1, d: { session_id: "one" } });
  const silence = (ms: number) => {
    for (let passed = 0; passed < ms; passed += 100) {
      Spare.of(connection).check("silence", roundTripMs);
      vi.advanceTimersByTime(100);
    }
  };
  return [connection, first, silence];
}

test("a connection that answers gets 40 heartbeats a minute, and no other socket", async () => {
  const [, first, silence] = await inCall();
  for (let i = 0; i < 600; i += 1) {
    silence(100);
    first.say({ op: 11 });
  }
  expect([first.sent.filter((op) => op === 1).length, sockets.length]).toEqual([40, 1]);
});

test("sound that stops is checked early twice, and a room that is gone always", async () => {
  const [connection, first] = await inCall();
  const beats = (["silence", "silence", "sound stopped", "sound stopped", "sound stopped", "room gone"] as const).map((cause) => {
    Spare.of(connection).check(cause, 0);
    first.say({ op: 11 });
    return first.sent.filter((op) => op === 1).length;
  });
  expect(beats).toEqual([1, 1, 2, 3, 3, 4]);
});

test("the session is resumed on the first spare socket that opens", async () => {
  const [connection, first, silence] = await inCall();
  silence(600);
  expect(sockets.map((one) => one.readyState)).toEqual([1, 3, 0]);
  const spare = sockets[2] as Socket;
  await spare.greet();
  spare.say({ op: 0, t: "RESUMED", s: 2, d: {} });
  vi.advanceTimersByTime(60_000);
  expect([first.code, spare.sent, spare.readyState, connection.machine.state]).toEqual([4000, [6], 1, "ready"]);
});

test("a late answer keeps the connection", async () => {
  const [, first, silence] = await inCall();
  silence(2_000);
  first.say({ op: 11 });
  expect(sockets.map((one) => one.readyState)).toEqual([1, 3, 3, 3, 3]);
});

test("a slow network gets more time, and a dead one few sockets", async () => {
  const [, first, silence] = await inCall(300);
  silence(800);
  expect(sockets.length).toBe(1);
  silence(30_000);
  expect([sockets.length, first.readyState]).toEqual([5, 1]);
});

test.each([0, 300])("after the room is gone, checks repeat until an answer (%i ms into another check)", async (ms) => {
  const [connection, first, silence] = await inCall();
  silence(ms);
  Spare.of(connection).check("room gone", 0);
  vi.advanceTimersByTime(29_000);
  expect(sockets.length).toBeGreaterThan(9);
  first.say({ op: 11 });
  vi.advanceTimersByTime(60_000);
  expect(sockets.filter((one) => one.readyState !== 3)).toEqual([first]);
  expect(first.sent.filter((op) => op === 1).length).toBe(3);
});

test("a connection that has ended stays closed", async () => {
  const [connection, , silence] = await inCall();
  silence(300);
  connection.stop();
  await sockets[1]?.greet();
  expect([connection.machine.state, sockets.map((one) => one.readyState)]).toEqual(["over", [3, 3]]);
});

/** Return a watched connection's socket, and a function that fires one of the browser's events. */
async function watched(): Promise<[Socket, (name: string) => void]> {
  const [connection, first] = await inCall();
  const browser = Object.assign(new EventTarget(), { visibilityState: "visible" });
  vi.stubGlobal("addEventListener", browser.addEventListener.bind(browser));
  vi.stubGlobal("document", browser);
  vi.stubGlobal("navigator", { connection: browser });
  watchNetwork(() => connection);
  return [first, (name) => browser.dispatchEvent(new Event(name))];
}

test.each(["online", "change", "visibilitychange"])("after %s, a silent socket is replaced and the session resumes", async (name) => {
  const [first, fire] = await watched();
  fire(name);
  vi.advanceTimersByTime(1100);
  await sockets[1]?.greet();
  expect([first.code, sockets[1]?.sent]).toEqual([4000, [6]]);
});

test("a slow link keeps its socket", async () => {
  const [first, fire] = await watched();
  fire("online");
  vi.advanceTimersByTime(2000);
  first.say({ op: 11 });
  expect(sockets.map((socket) => socket.readyState)).toEqual([1, 3]);
});

test("a new network doesn't wait for the check of the old one", async () => {
  const [, fire] = await watched();
  fire("change");
  vi.advanceTimersByTime(15_000);
  const before = sockets.length;
  fire("online");
  vi.advanceTimersByTime(1100);
  expect(sockets).toHaveLength(before + 1);
});
