// @vitest-environment happy-dom
// An upload continues where it was, whatever interrupts it, and never mixes two versions of a photo.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { attach, chooseOriginals } from "../src/actions/messages/media/uploads.ts";
import { retry, send, takeBack } from "../src/actions/messages/send.ts";
import { announce } from "../src/core/api/link.ts";
import { enqueue, leave, outbox } from "../src/store/messages/outbox.ts";
import { leaveUploads, restoreUploads, type Upload, uploads, uploadsIn } from "../src/store/messages/uploads.ts";
import { keep, read, readAll } from "../src/store/shell/kept.ts";
import { connectionIs } from "../src/store/users/session.ts";
import { logIn, M1, message, TEXT } from "./support/session.ts";

const kept = vi.hoisted(() => new Map<string, File>());
vi.mock("../src/store/messages/files.ts", () => ({
  keepFile: (key: string, file: File) => kept.set(key, file),
  keptFile: (key: string) => kept.get(key),
  dropFile: (key: string) => kept.delete(key),
  dropFiles() {},
}));
vi.mock("../src/actions/messages/media/photos.ts", () => ({
  isScalable: () => true,
  scalePhoto: () => new File([new Uint8Array(100)], "a.jpg"),
  addThumbnail() {},
}));

/** The server's offset for each upload URL. */
const offsets = new Map<string, number>();
let announced = 0;
let sentBytes = 0;
let chunkCount = 0;
let isCluster = false;
/** What happens to the next requests. A cut or stalled one delivers half of its body. */
let faults: ("cut" | "stall" | "lost response" | "new token" | "busy" | number)[] = [];

class FakeRequest {
  upload = {};
  status = 204;
  url = "";
  offset = 0;
  onload = () => {};
  onerror = () => {};
  /** Hearth sends these errors, and a proxy all others. */
  get response() {
    return [400, 404, 409].includes(this.status) ? { code: 0 } : null;
  }
  abort() {}
  open(_: string, url: string) {
    this.url = url;
  }
  setRequestHeader(name: string, value: string) {
    if (name === "Upload-Offset") this.offset = Number(value);
  }
  getResponseHeader(name: string) {
    if (name === "X-Hearth-Large-Chunks") return isCluster ? "1" : null;
    if (name === "Tus-Resumable" && !offsets.has(this.url)) return "1.0.0";
    return this.status === 204 ? String(offsets.get(this.url)) : null;
  }
  send(body: Blob) {
    const fault = this.offset === offsets.get(this.url) ? faults.shift() : 400;
    if (fault === "new token") offsets.delete(this.url);
    if (typeof fault === "number" || fault === "new token") {
      this.status = fault === "new token" ? 404 : fault;
      return this.onload();
    }
    chunkCount += 1;
    if (fault === "busy") {
      offsets.set(this.url, this.offset + body.size - 1);
      sentBytes += body.size - 1;
      return this.onload();
    }
    const size = fault === "cut" || fault === "stall" ? Math.floor(body.size / 2) : body.size;
    sentBytes += size;
    offsets.set(this.url, this.offset + size);
    if (fault === "cut") this.onerror();
    if (!fault) this.onload();
  }
}

function respond(url: string, { method }: RequestInit): Response {
  if (method === "POST") {
    announced += 1;
    offsets.set(`/upload/${announced}`, 0);
    return Response.json({ attachments: [{ upload_url: "/", upload_filename: String(announced) }] });
  }
  if (method === "DELETE") offsets.delete(url.replace("/api/v10/attachments", "/upload"));
  else if (!offsets.has(url)) return new Response(null, { status: 404, headers: { "Tus-Resumable": "1.0.0" } });
  return new Response(null, { status: 204, headers: { "Upload-Offset": String(offsets.get(url)) } });
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("XMLHttpRequest", FakeRequest);
  vi.stubGlobal("matchMedia", () => ({ matches: true }));
  vi.stubGlobal("fetch", (url: string, init: RequestInit) => Promise.resolve(respond(url, init)));
  localStorage.clear();
  offsets.clear();
  sentBytes = 0;
  chunkCount = 0;
  isCluster = false;
  connectionIs("ready");
  restoreUploads("7");
  chooseOriginals(false);
});

afterEach(() => {
  leave();
  vi.useRealTimers();
});

async function wait(ms = 10): Promise<void> {
  await vi.advanceTimersByTimeAsync(0);
  await vi.dynamicImportSettled();
  await vi.advanceTimersByTimeAsync(ms);
}

async function start(plan: typeof faults, size = 500_000, name = "a.bin"): Promise<void> {
  faults = [...plan];
  attach("1", [new File([new Uint8Array(size)], name)]);
  await wait();
}

async function reload(): Promise<void> {
  leaveUploads();
  restoreUploads("7");
  await wait();
}

const outcome = () => [uploads[0]?.state, sentBytes];

test.each<[string, typeof faults, number]>([
  ["many cuts", Array<"cut">(12).fill("cut"), 500_000],
  ["silent stalls", ["stall", "stall"], 500_000],
  ["the loss of the last response", ["lost response"], 1000],
  ["a restart and a conflict", ["cut", 502, 503, 409], 500_000],
  ["a server that stores the file slowly", Array<"busy">(20).fill("busy"), 1000],
  ["a node without tus", [404], 500_000],
  ["a proxy's refusals", [401, 403, 429], 500_000],
  ["a failure of an empty file", [502], 0],
])("each byte is sent once despite %s", async (_, plan, size) => {
  await start(plan, size);
  await wait(30_000);
  expect(outcome()).toEqual(["there", size]);
});

test("a cluster gets few chunks", async () => {
  isCluster = true;
  await start([], 3_000_000);
  expect([...outcome(), chunkCount]).toEqual(["there", 3_000_000, 2]);
});

test("a dead connection is replaced at once", async () => {
  await start(["stall"]);
  announce("dead");
  await wait();
  expect(outcome()).toEqual(["there", 500_000]);
});

test.each([[[413]], [Array<number>(5).fill(502)]])("an upload fails after %j", async (plan) => {
  await start(plan);
  await wait(30_000);
  expect(outcome()).toEqual(["failed", 0]);
});

test("an upload that ends with its token starts over by itself", async () => {
  await start(["cut", "new token"], 1000);
  await wait(30_000);
  expect(outcome()).toEqual(["there", 1500]);
  expect([...offsets]).toEqual([[`/upload/${uploads[0]?.uploaded}`, 1000]]);
});

test("a logout stops a running upload", async () => {
  await start(["stall"], 1000);
  leave();
  await wait(30_000);
  expect(sentBytes).toBe(500);
});

test("a reload continues, and an expired upload starts over", async () => {
  await start(["stall"], 1000);
  await reload();
  expect(outcome()).toEqual(["there", 1000]);
  offsets.clear();
  vi.setSystemTime(Date.now() + 86_400_000);
  await reload();
  expect(outcome()).toEqual(["there", 2000]);
});

test.each([
  ["continues with its copy", 100],
  ["starts over without its copy", 150],
])("after a reload, a scaled photo %s", async (what, expectedBytes) => {
  await start(["stall"], 1000, "a.heic");
  if (what.includes("without")) kept.delete(uploads[0]?.scaledKey ?? "");
  await reload();
  expect(outcome()).toEqual(["there", expectedBytes]);
});

test("Original replaces the attached photo, and applies to the next one", async () => {
  await start([], 1000, "a.heic");
  expect(uploads[0]?.filename).toBe("a.jpg");
  chooseOriginals(true);
  await wait();
  await start([], 2000, "b.heic");
  expect(uploads[0]?.filename).toBe("a.heic");
  expect([...offsets.values()]).toEqual([1000, 2000]);
});

test.each([1000, 500_000])("a text that was written offline waits for a file of %i bytes", async (size) => {
  await start(["stall"], size);
  connectionIs("waiting");
  send("1", {}, true);
  send("1", { content: "Running late" });
  expect(outbox[1]?.inOrder).toBe(true);
});

test.each([
  [1, 0],
  [Infinity, 1],
])("a recording that expires %d times is uploaded once more, and kept until it's posted", async (expiries, left) => {
  const errors = { attachments: { 0: { uploaded_filename: { _errors: [{ code: "ATTACHMENT_NOT_FOUND", message: "Gone" }] } } } };
  let posts = 0;
  vi.stubGlobal("fetch", (url: string, init: RequestInit) => {
    if (!url.endsWith("/messages")) return Promise.resolve(respond(url, init));
    posts += 1;
    offsets.clear();
    return Promise.resolve(
      posts > expiries ? Response.json(message(M1)) : Response.json({ code: 50035, errors }, { status: 400 }),
    );
  });
  logIn();
  kept.clear();
  faults = [];
  send(TEXT, { recording: { file: new File(["sound"], "voice.ogg"), seconds: 1, waveform: "" } });
  await wait(1000);
  expect([posts, sentBytes, outbox.length, kept.size]).toEqual([2, 10, left, left]);
});

const OTHER_LIST = "uploads.7.other";

/** Queue a message whose file is in another tab, beside a file in that tab's composer. Return the posted bodies. */
function queueElsewhere(state: Upload["state"], locks?: object): string[] {
  const posted: string[] = [];
  vi.stubGlobal("navigator", { userAgent: "", locks });
  vi.stubGlobal("fetch", (url: string, init: RequestInit) => {
    if (!url.endsWith("/messages")) return Promise.resolve(respond(url, init));
    posted.push(init.body as string);
    return Promise.resolve(Response.json(message(M1)));
  });
  logIn();
  faults = [];
  kept.set("1", new File(["notes"], "notes.txt"));
  const file = { key: "1", channel_id: TEXT, filename: "notes.txt", size: 5, state, description: "", spoiler: false };
  keep(OTHER_LIST, [
    { ...file, nonce: "9" },
    { ...file, key: "2" },
  ]);
  enqueue({ nonce: "9", channel_id: TEXT, content: "", at: 0, uploading: true, failed: state === "failed" ? "Cut" : undefined });
  return posted;
}

const reportChange = (name: string) => dispatchEvent(new StorageEvent("storage", { key: `hearth.${name}` }));

test.each(["with", "without"])("%s locks, a message gets its files from a tab once that has closed", async (kind) => {
  let isOpen = true;
  const locks = { request: (_: string, __: object, run: (lock: object | null) => void) => run(isOpen ? null : {}) };
  const posted = queueElsewhere("sending", kind === "with" ? locks : undefined);
  const answering = setInterval(() => {
    for (const asker of Object.keys(readAll("ping.other."))) keep(`ping.other.${asker}`, null);
  }, 1000);
  await wait(30_000);
  expect(sentBytes).toBe(0);
  isOpen = false;
  clearInterval(answering);
  await wait(10_000);
  expect(posted).toEqual([expect.stringContaining("notes.txt")]);
  // A reload of that tab brings back the file in its composer.
  expect(read(OTHER_LIST, [])).toMatchObject([{ key: "2" }]);
});

test("Try again uploads a file that failed in another tab", async () => {
  const posted = queueElsewhere("failed");
  retry("9");
  await wait(100);
  expect(posted).toEqual([expect.stringContaining("notes.txt")]);
});

test("Try again reports files that no tab has", () => {
  queueElsewhere("failed");
  keep(OTHER_LIST, null);
  retry("9");
  expect(outbox[0]?.failed).toContain("Attach them again");
});

test("Edit brings a file that failed in another tab into the composer", async () => {
  const posted = queueElsewhere("failed");
  takeBack("9");
  await wait(100);
  expect(uploadsIn(TEXT)).toMatchObject([{ filename: "notes.txt", state: "there" }]);
  expect(posted).toEqual([]);
});

test("an open tab answers a ping, and lets go of a file that another tab has taken", async () => {
  await start([413]);
  send("1", {}, true);
  const tab = sessionStorage.getItem("hearth.tab");
  const list = read<Upload[]>(`uploads.7.${tab}`, []);
  keep(`ping.${tab}.other`, 1);
  reportChange(`ping.${tab}.other`);
  keep(OTHER_LIST, list);
  keep(`uploads.7.${tab}`, null);
  reportChange(`uploads.7.${tab}`);
  await wait(200);
  expect([readAll("ping."), uploads.length, kept.has(list[0]?.key ?? "")]).toEqual([{}, 0, true]);
});
