import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { request } from "./client.ts";
import { setLink } from "./interruption.ts";
import { serverPage } from "./page.ts";

/** The status of every response. With 0, the network fails. */
let status: number;
let arrived: string[];

beforeEach(() => {
  vi.useFakeTimers();
  [status, arrived] = [200, []];
  vi.stubGlobal("fetch", async (url: string, { method }: RequestInit) => {
    if (!status) throw new TypeError("Failed to fetch");
    if (status !== 200) return new Response(status === 404 ? "{}" : "<html>", { status });
    // A deletion is faster, so it would overtake.
    await new Promise((done) => setTimeout(done, method === "DELETE" ? 1 : 20));
    arrived.push(`${method} ${url.slice(8)}`);
    return new Response("{}");
  });
  setLink("up");
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

const outcome = (method: string, path = "/a") =>
  request(method, path).then(
    () => "ok",
    () => "failed",
  );

async function end(link: "up" | "down", nextStatus: number): Promise<void> {
  await vi.advanceTimersByTimeAsync(3000);
  status = nextStatus;
  setLink(link);
  await vi.advanceTimersByTimeAsync(3000);
}

test.each([0, 502, 503])("requests that meet status %d arrive once, and changes in their order", async (failure) => {
  status = failure;
  const all = [outcome("PUT")];
  // The page learns of the restart a moment later.
  await vi.advanceTimersByTimeAsync(100);
  all.push(outcome("DELETE"));
  setLink("interrupted");
  all.push(outcome("POST"), outcome("PATCH"), outcome("DELETE", "/b"), outcome("GET"));
  await end("up", 200);
  expect(await Promise.all(all)).toEqual(Array(6).fill("ok"));
  expect(arrived.filter((line) => line !== "GET /a")).toEqual(["PUT /a", "DELETE /a", "POST /a", "PATCH /a", "DELETE /b"]);
  expect(arrived).toHaveLength(6);
});

test("a POST that may have arrived is not repeated", async () => {
  status = 0;
  const sent = outcome("POST");
  setLink("interrupted");
  await end("up", 200);
  expect([await sent, arrived]).toEqual(["failed", []]);
});

test("a repeated deletion succeeds if the first one did", async () => {
  status = 0;
  const repeated = outcome("DELETE");
  setLink("interrupted");
  await end("up", 404);
  expect([await repeated, await outcome("DELETE")]).toEqual(["ok", "failed"]);
});

test("a change that hung isn't repeated over a newer one", async () => {
  const { promise, reject } = Promise.withResolvers<Response>();
  vi.stubGlobal("fetch", vi.fn(fetch).mockReturnValueOnce(promise));
  const older = outcome("PUT");
  setLink("interrupted");
  await end("up", 200);
  const newer = outcome("DELETE");
  await vi.advanceTimersByTimeAsync(100);
  reject(new DOMException("", "TimeoutError"));
  await vi.advanceTimersByTimeAsync(3000);
  expect([await older, await newer, arrived]).toEqual(["failed", "ok", ["DELETE /a"]]);
});

test("the request for the server's page has a time limit, because background requests wait behind it", async () => {
  const limit = new AbortController();
  vi.spyOn(AbortSignal, "timeout").mockReturnValueOnce(limit.signal);
  vi.stubGlobal("fetch", async (_: string, { signal }: RequestInit) => (signal?.throwIfAborted(), new Response("page")));
  limit.abort(new Error("too late"));
  await expect(serverPage()).rejects.toThrow("too late");
});

test("requests fail if the outage lasts, or if the gateway stays up", async () => {
  status = 502;
  const alone = outcome("GET");
  await vi.advanceTimersByTimeAsync(1000);
  expect(await alone).toBe("failed");
  setLink("interrupted");
  const all = ["GET", "PUT", "POST"].map((method) => outcome(method));
  await end("down", 502);
  expect(await Promise.all(all)).toEqual(Array(3).fill("failed"));
});

test("changes run side by side again afterward", async () => {
  setLink("interrupted");
  void outcome("POST");
  await end("up", 200);
  void outcome("PUT");
  void outcome("DELETE");
  await vi.advanceTimersByTimeAsync(100);
  expect(arrived).toEqual(["POST /a", "DELETE /a", "PUT /a"]);
});
