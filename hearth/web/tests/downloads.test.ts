// Downloads outside the API client end or start again when their connection is dead.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { download } from "../src/api/download.ts";
import { announce } from "../src/core/api/link.ts";
import { playClip } from "../src/voice/playback/clip.ts";
import { loadModel } from "../src/voice/suppression/download.ts";
import { installWebKit } from "./support/webkit.ts";

const hang: typeof fetch = (_, init) => new Promise((_done, fail) => init?.signal?.addEventListener("abort", fail));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers().unstubAllGlobals());

/** Return a task's state after some time, with an optional verdict at its start. */
async function stateAfter(task: Promise<unknown>, ms: number, verdict?: "dead"): Promise<string> {
  let state = "busy";
  task.then(
    () => (state = "done"),
    () => (state = "failed"),
  );
  await vi.advanceTimersByTimeAsync(100);
  if (verdict) announce(verdict);
  await vi.advanceTimersByTimeAsync(ms);
  return state;
}

test("an export starts again on a new connection", async () => {
  vi.stubGlobal("fetch", vi.fn<typeof fetch>().mockImplementationOnce(hang).mockResolvedValue(new Response("zip")));
  const file = download("/export", "token");
  await stateAfter(file, 100, "dead");
  expect(fetch).toHaveBeenCalledTimes(2);
  expect(await (await file).text()).toBe("zip");
});

test("an export fails without data", async () => {
  vi.stubGlobal("fetch", hang);
  expect(await stateAfter(download("/export", "token"), 30_000)).toBe("failed");
});

test("an export may take any time while data arrives", async () => {
  let chunks = 0;
  const body = new ReadableStream<Uint8Array>({
    async pull(stream) {
      await new Promise((done) => setTimeout(done, 10_000));
      chunks += 1;
      if (chunks > 5) stream.close();
      else stream.enqueue(new Uint8Array(1));
    },
  });
  vi.stubGlobal(
    "fetch",
    (_: string, { signal }: RequestInit) =>
      new Response(body.pipeThrough(new TransformStream(), { signal: signal ?? undefined })),
  );
  const file = download("/export", "token");
  await stateAfter(file, 70_000);
  expect((await file).size).toBe(5);
});

test("a refused export has the server's reason", async () => {
  vi.stubGlobal("fetch", () => Response.json({ code: 10000 }, { status: 404 }));
  await expect(download("/export", "token")).rejects.toMatchObject({ status: 404, code: 10000 });
});

test("a sound fails on a dead connection", async () => {
  installWebKit("iPhone", 5);
  vi.stubGlobal("fetch", hang);
  const clip = playClip({ source: "horn.mp3", volume: 1, speaker: "", maxMs: 5000, signal: new AbortController().signal });
  expect(await stateAfter(clip, 100, "dead")).toBe("failed");
});

test("noise suppression fails on a dead connection, so that the next call tries again", async () => {
  vi.stubGlobal("fetch", hang);
  expect(await stateAfter(loadModel(), 100, "dead")).toBe("failed");
});
