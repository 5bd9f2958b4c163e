// The cache of communities on a real connection, with the browser's sockets and storage replaced.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { PARTS_KEY } from "../core/api/early.ts";
import { forgetKnown } from "../store/shell/kept.ts";
import { MAX_STORED_CHARS } from "./guildParts.ts";
import { Connection } from "./socket.ts";

let socket: Socket;
let storage: Map<string, string>;
let guilds: { id: string; channels?: string[] }[] | undefined;

class Socket {
  static readonly OPEN = 1;
  readyState = 1;
  sent: { op: number; d: { cached_parts?: string[] } } | undefined;
  onmessage?: (event: { data: string }) => void;

  constructor() {
    socket = this; // oxlint-disable-line no-this-alias
  }

  send(text: string): void {
    this.sent = JSON.parse(text) as Socket["sent"];
  }

  close(): void {
    this.readyState = 3;
  }
}

const say = (payload: object) => socket.onmessage?.({ data: JSON.stringify(payload) });

/** Greet the newest socket, and return the hashes in its IDENTIFY. */
async function hello(): Promise<string[] | undefined> {
  await Promise.resolve();
  say({ op: 10, d: { heartbeat_interval: 1e12 } });
  return socket.sent?.d.cached_parts;
}

function openPage(): Promise<string[] | undefined> {
  const dispatch = (_: string, d: unknown) => void (guilds = (d as { guilds: typeof guilds }).guilds);
  new Connection("token", { dispatch, state() {}, void() {} }).hurry();
  return hello();
}

function ready(parts?: Record<string, object | null>): void {
  say({ op: 0, t: "READY", s: 1, d: { session_id: "one", guilds: [{ id: "1" }], guild_parts: parts && [parts] } });
}

/** End the session as a server does after a crash, and return the hashes in the new IDENTIFY. */
function loseSession(): string[] | undefined {
  say({ op: 9, d: false });
  return socket.sent?.d.cached_parts;
}

beforeEach(() => {
  vi.useFakeTimers();
  guilds = undefined;
  storage = new Map([
    ["hearth.token", '"token"'],
    [PARTS_KEY, JSON.stringify({ a: '{"name":"Den"}', b: '{"channels":["old"]}' })],
  ]);
  const events = { addEventListener() {}, removeEventListener() {} };
  const localStorage = {
    getItem: (key: string) => storage.get(key) ?? null,
    setItem: (key: string, value: string) => storage.set(key, value),
    removeItem: (key: string) => storage.delete(key),
  };
  const document = { visibilityState: "visible", ...events };
  const page = { WebSocket: Socket, window: {}, location: { origin: "https://chat" }, document, localStorage };
  for (const [name, value] of Object.entries({ ...page, ...events })) vi.stubGlobal(name, value);
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("a changed part replaces the old one, also for the next page", async () => {
  expect(await openPage()).toEqual(["a", "b"]);
  ready({ a: null, c: { channels: ["new"] } });
  expect(guilds).toEqual([{ id: "1", name: "Den", channels: ["new"] }]);
  vi.advanceTimersByTime(1);
  expect(await openPage()).toEqual(["a", "c"]);
});

test("events don't change the cached parts", async () => {
  await openPage();
  ready({ c: { channels: ["new"] } });
  guilds?.[0]?.channels?.push("added by an event");
  expect(loseSession()).toEqual(["c"]);
  ready({ c: null });
  expect(guilds).toEqual([{ id: "1", channels: ["new"] }]);
});

test("another tab may replace the stored parts during a login", async () => {
  await openPage();
  storage.set(PARTS_KEY, "{}");
  ready({ a: null });
  expect(guilds).toEqual([{ id: "1", name: "Den" }]);
});

test.each(["{", "null", "7", JSON.stringify({ ["x".repeat(20_000)]: "{}" })])(
  "an unreadable cache is empty (%#)",
  async (text) => {
    storage.set(PARTS_KEY, text);
    expect(await openPage()).toEqual([]);
  },
);

test.each(['{"name":', null, 7, "7", "{}x", {}])("the damaged part %j leads to a full READY", async (a) => {
  storage.set(PARTS_KEY, JSON.stringify({ a }));
  await openPage();
  ready({ a: null });
  expect(guilds).toBeUndefined();
  vi.advanceTimersByTime(1000);
  expect(await hello()).toEqual([]);
  expect(storage.get(PARTS_KEY)).toBe("{}");
});

test("parts that don't fit into the storage stay in memory", async () => {
  await openPage();
  ready({ large: { name: "x".repeat(MAX_STORED_CHARS) }, a: null });
  vi.advanceTimersByTime(1);
  expect(loseSession()).toEqual(["large", "a"]);
  expect(await openPage()).toEqual(["a"]);
});

test("nothing stays after a logout, even in another tab", async () => {
  await openPage();
  ready({ a: null });
  storage.set("hearth.token", '"of the next person"');
  forgetKnown();
  vi.advanceTimersByTime(1);
  expect(storage.has(PARTS_KEY)).toBe(false);
});

test("nothing stays of a community that the person has lost", async () => {
  await openPage();
  ready({ a: null });
  say({ op: 0, t: "GUILD_DELETE", s: 2, d: { id: "1" } });
  vi.advanceTimersByTime(1);
  expect(storage.get(PARTS_KEY)).toBe("{}");
  expect(loseSession()).toEqual([]);
});
