import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { announce } from "../core/api/link.ts";
import { request, useToken } from "./client.ts";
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
    if (status !== 200) return new Response(status === 404 ? '{"code": 0}' : "<html>", { status });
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

test("a POST that may have arrived is repeated only if it has a key", async () => {
  status = 0;
  const sent = Promise.all([outcome("POST"), outcome("POST", "/auth/register")]);
  setLink("interrupted");
  await end("up", 200);
  expect([await sent, arrived]).toEqual([["ok", "failed"], ["POST /a"]]);
});

test("a repeated deletion succeeds if the first one did", async () => {
  status = 0;
  const repeated = outcome("DELETE");
  setLink("interrupted");
  await end("up", 404);
  expect(await repeated).toBe("ok");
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

test("changes that hung on a dead connection are repeated in their order", async () => {
  const hang: typeof fetch = (_, init) => new Promise((_done, fail) => init?.signal?.addEventListener("abort", fail));
  vi.stubGlobal("fetch", vi.fn(fetch).mockImplementationOnce(hang).mockImplementationOnce(hang));
  void outcome("PUT");
  await vi.advanceTimersByTimeAsync(1000);
  void outcome("DELETE");
  announce("dead");
  await vi.advanceTimersByTimeAsync(100);
  expect(arrived).toEqual(["PUT /a", "DELETE /a"]);
});

test("a change isn't repeated over one that succeeded during its wait", async () => {
  status = 0;
  const older = outcome("PUT");
  status = 200;
  void outcome("DELETE");
  setLink("interrupted");
  await end("up", 200);
  expect([await older, arrived]).toEqual(["failed", ["DELETE /a"]]);
});

test("a late retry with the last user's token doesn't log out the next one", async () => {
  const server = vi.fn<typeof fetch>().mockResolvedValue(Response.json({ code: 0 }, { status: 401 }));
  vi.stubGlobal("fetch", server.mockResolvedValueOnce(Response.json({ code: 0, retry_after: 60 }, { status: 429 })));
  const logOut = vi.fn<() => void>();
  useToken("first");
  void outcome("GET");
  useToken("second", logOut);
  await vi.advanceTimersByTimeAsync(61_000);
  expect(server).toHaveBeenCalledTimes(2);
  expect(logOut).not.toHaveBeenCalled();
});

test.each(["was cut off", "began during an interruption"])("a file that %s holds up no other change", async (when) => {
  const hang: typeof fetch = (_, init) => new Promise((_done, fail) => init?.signal?.addEventListener("abort", fail));
  const server = fetch;
  const link = vi.fn<typeof fetch>((url, init) => (init?.body ? hang : server)(url, init));
  vi.stubGlobal("fetch", link);
  const upload = new AbortController();
  if (when !== "was cut off") setLink("interrupted");
  const uploaded = request("POST", "/file", { body: new FormData(), signal: upload.signal }).catch(() => {});
  await vi.advanceTimersByTimeAsync(100);
  // This one is cut off along with the file.
  if (when === "was cut off") link.mockImplementationOnce(hang);
  void outcome("PUT");
  announce("dead");
  await end("up", 200);
  void outcome("POST", "/call/ring");
  await vi.advanceTimersByTimeAsync(100);
  const early = [...arrived];
  upload.abort();
  await uploaded;
  expect(early).toEqual(["PUT /a", "POST /call/ring"]);
});

const hangUntilAborted: typeof fetch = (_, init) => new Promise((_done, fail) => init?.signal?.addEventListener("abort", fail));

test.each([
  ["/guilds/1/roles/2", "/channels/1/messages/2/reactions/x/@me", "ok"],
  ["/channels/1/messages/2", "/channels/1/messages/3", "ok"],
  ["/users/@me/notes/1", "/users/@me/settings", "ok"],
  ["/channels/1/messages/2/reactions", "/channels/1/messages/2/reactions/x/@me", "failed"],
  ["/channels/1/permissions/2", "/guilds/3/channels", "failed"],
  ["/users/@me/guilds/1", "/guilds/1/members/@me", "failed"],
])("a hung change of %s, overtaken by one of %s, ends as %s", async (path, laterPath, expected) => {
  vi.stubGlobal("fetch", vi.fn(fetch).mockImplementationOnce(hangUntilAborted));
  const older = outcome("DELETE", path);
  void outcome("PUT", laterPath);
  await vi.advanceTimersByTimeAsync(1000);
  announce("dead");
  await vi.advanceTimersByTimeAsync(100);
  expect(await older).toBe(expected);
});

test.each(["was cut off", "began during an interruption"])(
  "an avatar that %s holds up only changes of its path",
  async (when) => {
    const server = fetch;
    const link = vi.fn<typeof fetch>((url, init) => (init?.body ? hangUntilAborted : server)(url, init));
    vi.stubGlobal("fetch", link);
    const upload = new AbortController();
    if (when !== "was cut off") setLink("interrupted");
    request("PATCH", "/users/@me", { body: { avatar: "a".repeat(50_000) }, signal: upload.signal }).catch(() => {});
    await vi.advanceTimersByTimeAsync(100);
    // This one is cut off along with the avatar.
    if (when === "was cut off") link.mockImplementationOnce(hangUntilAborted);
    void outcome("PUT");
    announce("dead");
    await end("up", 200);
    void outcome("PATCH", "/users/@me");
    void outcome("POST", "/call/ring");
    await vi.advanceTimersByTimeAsync(100);
    const early = arrived.splice(0);
    upload.abort();
    await end("up", 200);
    expect([early, arrived]).toEqual([["PUT /a", "POST /call/ring"], ["PATCH /users/@me"]]);
  },
);
