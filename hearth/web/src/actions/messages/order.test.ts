// @vitest-environment happy-dom
import { beforeEach, expect, test, vi } from "vitest";
import { ann, logIn, message, TEXT } from "../../../tests/support/session.ts";
import { sampleClock } from "../../core/time/serverClock.ts";
import { leave, outbox, restore } from "../../store/messages/outbox.ts";
import { keep } from "../../store/shell/kept.ts";
import { connectionIs } from "../../store/users/session.ts";
import { attach } from "./media/uploads.ts";
import { discard, flush, send } from "./send.ts";

const transfers = vi.hoisted(() => {
  vi.useFakeTimers();
  return [] as (() => void)[];
});

vi.mock("./media/transfer.ts", async (original) => ({
  ...(await original<object>()),
  transferFile: () => new Promise<void>((done) => transfers.push(done)),
}));
vi.mock("../../store/messages/files.ts", () => ({
  keepFile: () => Promise.resolve(),
  keptFile: () => Promise.resolve(new File(["kept"], "notes.txt")),
  dropFile: () => Promise.resolve(),
  dropFiles: () => Promise.resolve(),
}));

const NOW = Date.UTC(2027, 0, 1);
const PHOTO_BYTES = 3_000_000;
const VIDEO_BYTES = 80_000_000;

let arrived: string[];
let isReachable: boolean;

const settleDown = () => vi.advanceTimersByTimeAsync(100);

async function setOnline(isOnline: boolean): Promise<void> {
  isReachable = isOnline;
  connectionIs(isOnline ? "ready" : "waiting");
  flush();
  await vi.advanceTimersByTimeAsync(20_000);
}

async function write(content: string, size = 0): Promise<void> {
  if (size) attach(TEXT, [Object.defineProperty(new File([], "file.bin"), "size", { value: size })]);
  send(TEXT, { content }, true);
  await settleDown();
}

async function finishUploads(): Promise<void> {
  for (const finish of transfers.splice(0)) finish();
  await settleDown();
}

beforeEach(async () => {
  localStorage.clear();
  leave();
  await finishUploads();
  logIn();
  restore(ann.id);
  sampleClock(NOW, 0);
  arrived = [];
  vi.stubGlobal("fetch", (_: string, { body }: RequestInit) => {
    if (!isReachable) return Promise.reject(new TypeError("Failed to fetch"));
    arrived.push((JSON.parse(body as string) as { content: string }).content);
    return Promise.resolve(new Response(JSON.stringify(message("5", { author: ann }))));
  });
  await setOnline(false);
});

test.each([
  [PHOTO_BYTES, ["1", "2", "3", "4"]],
  [VIDEO_BYTES, ["1", "4", "2", "3"]],
])("messages written offline follow a file of %i bytes", async (size, order) => {
  await write("1");
  await write("2", size);
  await write("3");
  await setOnline(true);
  await write("4");
  await finishUploads();
  expect(arrived).toEqual(order);
});

test.each([
  [PHOTO_BYTES, ["file", "text"]],
  [VIDEO_BYTES, ["text", "file"]],
])("a text written in an outage passes only a long upload: %i bytes", async (size, order) => {
  await setOnline(true);
  await write("file", size);
  await setOnline(false);
  await write("text");
  await setOnline(true);
  await finishUploads();
  expect(arrived).toEqual(order);
});

test("a text leaves when the upload before it is discarded", async () => {
  await write("file", PHOTO_BYTES);
  await write("text");
  await setOnline(true);
  discard(outbox[0]?.nonce ?? "");
  await settleDown();
  expect(arrived).toEqual(["text"]);
});

test("a tab takes over another tab's upload to follow it", async () => {
  keep(`outbox.${ann.id}.1`, { nonce: "1", channel_id: TEXT, content: "file", at: NOW, uploading: true, inOrder: true });
  keep(`uploads.${ann.id}.other`, [{ key: "2", nonce: "1", channel_id: TEXT, filename: "notes.txt", size: 4, state: "sending" }]);
  await write("text");
  await setOnline(true);
  await finishUploads();
  expect(arrived).toEqual(["file", "text"]);
});
