// Compressed frames keep their place among plain ones, and a broken one ends compression.
import { constants, deflateRawSync } from "node:zlib";
import { afterEach, expect, test, vi } from "vitest";
import * as early from "../core/api/early.ts";
import { Driver } from "./driver.ts";

const dictionary = Buffer.from(',"d":"hello"}\n');
const binary = (...parts: Buffer[]) => new Uint8Array(Buffer.concat(parts)).buffer;
const opening = binary(deflateRawSync(dictionary, { finishFlush: constants.Z_SYNC_FLUSH }));
const event = (s: number, d: string) =>
  binary(Buffer.from(String(s).padStart(10)), deflateRawSync(`,"d":"${d}"}`, { dictionary }));

/** Take over a socket with these frames, close it with 4004, and return what the machine sees. */
async function deliver(...frames: (string | ArrayBuffer)[]): Promise<unknown[]> {
  vi.stubGlobal("WebSocket", { OPEN: 1 });
  const seen: unknown[] = [];
  const note = (item: unknown) => (seen.push(item), []);
  const machine = { opened: () => [], receive: note, closed: note, tick: () => [], wakeAt: () => null };
  const socket = { readyState: 1, close: () => {} } as unknown as WebSocket;
  new Driver(machine, () => {}, { socket, frames: ['"hello"', opening, ...frames] }).run([{ do: "connect", url: "" }]);
  await Promise.resolve();
  socket.onclose?.({ code: 4004 } as CloseEvent);
  await vi.waitUntil(() => typeof seen.at(-1) === "number", 20_000);
  return seen;
}

afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

test("frames and the close code arrive in order", async () => {
  const long = "é🔥a".repeat(30_000);
  expect(await deliver(event(1, long), '{"s":2}', event(3, "hello"))).toEqual([
    "hello",
    { s: 1, d: long },
    { s: 2 },
    { s: 3, d: "hello" },
    4004,
  ]);
});

test("a broken frame ends the connection before any later event", async () => {
  const disable = vi.spyOn(early, "disableCompression").mockReturnValue();
  expect(await deliver(event(1, "hello").slice(0, -2), '{"s":2}')).toEqual(["hello", 4000]);
  expect(disable).toHaveBeenCalledOnce();
});
