// The monitor of a real connection, with the browser's sockets and clock replaced.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { request } from "../api/client.ts";
import { takePage } from "../core/api/early.ts";
import { onLink } from "../core/api/link.ts";
import { watchNetwork } from "./network.ts";
import { Connection } from "./socket.ts";

let sockets: Socket[] = [];

class Socket {
  static readonly OPEN = 1;
  readyState = 0;
  code: number | undefined;
  readonly sent: number[] = [];
  /** How long the answer to a heartbeat takes. By default, none comes. */
  answerMs: number | undefined;
  onclose?: (event: { code: number }) => void;
  onopen?: () => void;
  onmessage?: (event: { data: string }) => void;

  constructor() {
    sockets.push(this);
  }

  send(text: string): void {
    this.sent.push((JSON.parse(text) as { op: number }).op);
    if (this.sent.at(-1) === 1 && this.answerMs) setTimeout(() => this.say({ op: 11 }), this.answerMs);
  }

  close(code?: number): void {
    this.readyState = 3;
    this.code = code;
  }

  say(payload: object): void {
    this.onmessage?.({ data: JSON.stringify(payload) });
  }

  async greet(): Promise<void> {
    this.readyState = 1;
    this.onopen?.();
    await Promise.resolve();
    this.say({ op: 10, d: { heartbeat_interval: 1e12 } });
  }
}

/** The browser's HTTP connections. A request takes a dead one if there is one, and hangs until it's aborted. */
let pool: { dead: number; responseMs: number; arrived: string[] };
/** Stands for the window, the document and the network. */
let browser: EventTarget & { visibilityState: string };

function fetchFromPool(url: string, { signal }: RequestInit): Promise<Response> {
  return new Promise((resolve, reject) => {
    signal?.addEventListener("abort", () => reject(signal.reason as Error));
    if (pool.dead) {
      pool.dead -= 1;
      return;
    }
    pool.arrived.push(url.replace("/api/v10", ""));
    setTimeout(() => resolve(new Response(null, { status: 204 })), url === "/healthz" ? 10 : pool.responseMs);
  });
}

/** The clock runs on between tests, because `watchedFetch` remembers when it last got data. */
let clockMs = 0;

beforeEach(() => {
  vi.useFakeTimers();
  vi.advanceTimersByTime(clockMs);
  sockets = [];
  pool = { dead: 0, responseMs: 10, arrived: [] };
  browser = Object.assign(new EventTarget(), { visibilityState: "visible" });
  const page = {
    WebSocket: Socket,
    fetch: fetchFromPool,
    window: {},
    location: { origin: "https://chat" },
    document: browser,
    navigator: { connection: browser, onLine: true, maxTouchPoints: 5 },
    addEventListener: browser.addEventListener.bind(browser),
  };
  for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
});

afterEach(() => {
  clockMs = Math.ceil(performance.now());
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
      connection.monitor.checkForCall("silence", roundTripMs);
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
    connection.monitor.checkForCall(cause, 0);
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

test("a call whose heartbeat is late gets a spare socket at once, but not right after a false alarm", async () => {
  const [connection, first] = await inCall();
  const opened = [0, 2_000, 8_000].map((ms) => {
    vi.advanceTimersByTime(ms);
    const before = sockets.length;
    connection.monitor.raceForCall(100);
    first.say({ op: 11 });
    return sockets.length - before;
  });
  expect(opened).toEqual([1, 0, 1]);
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
  expect([sockets.length, first.readyState]).toEqual([7, 1]);
});

test.each([0, 300])("after the room is gone, spare sockets open until an answer (%i ms into another check)", async (ms) => {
  const [connection, first, silence] = await inCall();
  silence(ms);
  connection.monitor.checkForCall("room gone", 0);
  vi.advanceTimersByTime(29_000);
  expect(sockets.length).toBeGreaterThan(7);
  first.say({ op: 11 });
  vi.advanceTimersByTime(60_000);
  expect(sockets.filter((one) => one.readyState !== 3)).toEqual([first]);
});

test("a connection that has ended stays closed", async () => {
  const [connection, , silence] = await inCall();
  silence(300);
  connection.stop();
  vi.advanceTimersByTime(60_000);
  expect([connection.machine.state, sockets.map((one) => one.readyState)]).toEqual(["over", [3, 3]]);
});

async function watched(): Promise<[Socket, Connection]> {
  const [connection, first] = await inCall();
  watchNetwork(() => connection.monitor);
  return [first, connection];
}

const fire = (name: string) => browser.dispatchEvent(Object.assign(new Event(name), { persisted: true }));
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const arrivals = () => pool.arrived.filter((path) => path !== "/healthz");

/** Start a request, and return an object that shows its outcome. */
function start(method: string, options = {}, path = "/a"): { outcome?: string } {
  const result: { outcome?: string } = {};
  request(method, path, options).then(
    () => (result.outcome = "ok"),
    () => (result.outcome = "failed"),
  );
  return result;
}

const EVENTS = ["online", "offline", "change", "visibilitychange", "resume", "pageshow"];

test.each<[string, number, () => unknown]>([
  ...EVENTS.map((name): [string, number, () => unknown] => [name, 1100, () => fire(name)]),
  ["sleep", 2100, () => vi.setSystemTime(Date.now() + 60_000)],
  ["no event at all", 6100, () => {}],
])("after %s, a silent socket is replaced within %i ms", async (_, ms, cause) => {
  const [first] = await watched();
  cause();
  await pass(ms);
  await sockets[1]?.greet();
  expect([first.code, sockets[1]?.sent]).toEqual([4000, [6]]);
});

test("an event that waited for a frozen page doesn't pass for an answer", async () => {
  const [first] = await watched();
  fire("resume");
  first.say({ op: 0, t: "TYPING_START", s: 2, d: {} });
  await pass(1100);
  expect(sockets).toHaveLength(2);
});

test("a hidden page is tested only when its heartbeat is late", async () => {
  const [first] = await watched();
  browser.visibilityState = "hidden";
  fire("visibilitychange");
  await pass(45_000);
  expect(first.sent).toEqual([2]);
  await pass(7000);
  expect(sockets).toHaveLength(2);
});

test("a slow link keeps its socket and its requests, and soon gets no more spare sockets", async () => {
  const [first] = await watched();
  first.answerMs = 2500;
  pool.responseMs = 15_000;
  const read = start("GET");
  await pass(60_000);
  expect(sockets.map((socket) => socket.readyState)).toEqual([1, 3]);
  expect([read.outcome, pool.arrived]).toEqual(["ok", ["/a"]]);
});

test("a large server that stalls gets no spare socket", async () => {
  const [first, connection] = await watched();
  connection.machine.spreadMs = 8000;
  first.answerMs = 8000;
  await pass(60_000);
  expect(sockets).toHaveLength(1);
});

test("a silence is announced within seconds, and so is its end", async () => {
  const [first] = await watched();
  const told: string[] = [];
  for (const event of ["silent", "recovered"] as const) onLink(event, () => told.push(event));
  fire("change");
  await pass(3000);
  expect(told).toEqual([]);
  await pass(1000);
  first.say({ op: 11 });
  expect(told).toEqual(["silent", "recovered"]);
});

test("a new network doesn't wait for the test of the old one", async () => {
  await watched();
  fire("change");
  await pass(15_000);
  const before = sockets.length;
  fire("online");
  await pass(1100);
  expect(sockets).toHaveLength(before + 1);
});

test("a socket that doesn't open is replaced, but every fourth gets all the time", async () => {
  const [first] = await watched();
  first.close();
  first.onclose?.({ code: 1006 });
  await pass(5000);
  expect(sockets).toHaveLength(3);
  await pass(16_000 + 14_000);
  expect(sockets).toHaveLength(5);
  fire("online");
  expect(sockets.map((socket) => socket.readyState)).toEqual([3, 3, 3, 3, 3, 0]);
});

test("a socket that dies before the session has resumed is replaced too", async () => {
  await watched();
  await pass(6100);
  await sockets[1]?.greet();
  fire("online");
  await pass(1100);
  await sockets[2]?.greet();
  expect(sockets[2]?.sent).toEqual([6]);
});

test.each(["online", "resume"])("%s ends a long backoff, also if the first attempt fails", async (name) => {
  const [, { machine }] = await watched();
  const refuse = () => {
    sockets.at(-1)?.close();
    sockets.at(-1)?.onclose?.({ code: 1006 });
  };
  for (let count = 0; count < 12; count += 1) {
    refuse();
    await pass((machine.wakeAt() ?? 0) - performance.now() + 2);
  }
  refuse();
  const before = sockets.length;
  fire(name);
  refuse();
  await pass(300);
  expect(sockets).toHaveLength(before + 2);
});

test.each(["GET", "PUT", "POST"])("a late %s reveals a dead network, and gets past six dead connections", async (method) => {
  await watched();
  pool.dead = 6;
  const sent = start(method);
  await pass(2600);
  await sockets[1]?.greet();
  await pass(100);
  expect([sent.outcome, arrivals()]).toEqual(["ok", ["/a"]]);
});

test("a login on a dead connection fails soon, and one that comes during the test waits for it", async () => {
  await watched();
  pool.dead = 6;
  const early = start("POST", {}, "/auth/login");
  fire("online");
  const late = start("POST", {}, "/auth/login");
  await pass(1100);
  await sockets[1]?.greet();
  await pass(3100);
  expect([early.outcome, late.outcome, arrivals()]).toEqual(["failed", "ok", ["/auth/login"]]);
});

test.each([1, 2, 6])("a request gets past %i dead connections beside a working gateway", async (count) => {
  const [first] = await watched();
  first.answerMs = 50;
  pool.dead = count;
  const sent = start("POST", { isRepeatable: true });
  await pass(5000);
  expect([sent.outcome, arrivals(), sockets.length]).toEqual(["ok", ["/a"], 1]);
});

test.each([
  ["GET", 2],
  ["PATCH", 1],
])("a %s that takes the server long isn't aborted, and arrives %i times", async (method, count) => {
  const [first] = await watched();
  first.answerMs = 50;
  pool.responseMs = 19_000;
  const sent = start(method);
  await pass(19_100);
  expect([sent.outcome, arrivals().length]).toEqual(["ok", count]);
});

test("a body may trickle past the timeout, and is requested again when it stalls", async () => {
  const [first] = await watched();
  first.answerMs = 50;
  const { readable, writable } = new TransformStream<Uint8Array>();
  const writer = writable.getWriter();
  vi.stubGlobal("fetch", vi.fn(fetchFromPool).mockResolvedValueOnce(new Response(readable)));
  const read = start("GET");
  for (let second = 0; second < 25; second += 1) {
    await writer.write(new Uint8Array(1));
    await pass(1000);
  }
  expect([read.outcome, pool.arrived]).toEqual([undefined, []]);
  await pass(5000);
  expect(read.outcome).toBe("ok");
});

test("a new page doesn't wait long for a first request that hangs", async () => {
  vi.stubGlobal("window", { early: { token: "token", page: { channelId: "1", reply: new Promise(() => {}) } } });
  const taken = vi.fn();
  void takePage("token", "1").then(taken);
  await pass(2000);
  expect(taken).toHaveBeenCalledWith(null);
});
