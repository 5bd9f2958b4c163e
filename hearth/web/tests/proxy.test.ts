// @vitest-environment happy-dom
// No way of asking the server takes a proxy's response for Hearth's.
import { afterEach, describe, expect, test, vi } from "vitest";
import { watchProxyLogin } from "../src/actions/shell/proxyLogin.ts";
import { fileStatus, readStart } from "../src/api/attachments.ts";
import { request, useToken } from "../src/api/client.ts";
import { download } from "../src/api/download.ts";
import { loadFile } from "../src/api/loadFile.ts";
import { pageResponder, serverPage } from "../src/api/page.ts";
import { loadPicture } from "../src/api/picture.ts";
import { ProxyRefusal } from "../src/api/proxy.ts";
import { requestOnce } from "../src/api/remotes.ts";
import { askSetup } from "../src/api/setup.ts";
import { session } from "../src/store/users/session.ts";
import { precache } from "../src/worker/precache.ts";

const html = (status: number) =>
  new Response('<script src="/assets/login.js"></script>', { status, headers: { "Content-Type": "text/html" } });
const app = () => new Response('<body data-load-failure="">', { headers: { "Content-Type": "text/html" } });

const LOGINS: [string, () => Response][] = [
  ["a redirect", () => Object.defineProperty(Response.error(), "type", { value: "opaqueredirect" })],
  ["a login page", () => html(200)],
  ["401 with a page", () => html(401)],
  ["401 with text", () => new Response("Unauthorized", { status: 401 })],
  ["401 with empty JSON", () => Response.json({}, { status: 401 })],
  ["401 with a gRPC code", () => Response.json({ code: 16, message: "Unauthenticated" }, { status: 401 })],
  ["403 with a page", () => html(403)],
  ["403 with JSON", () => Response.json({ code: 403, message: "Forbidden" }, { status: 403 })],
  ["407", () => html(407)],
  ["511", () => html(511)],
];
const OTHERS: [string, () => Response][] = [
  ["400", () => html(400)],
  ["404", () => new Response("404 page not found", { status: 404 })],
];

const serve = (respond: (url: string, init: RequestInit) => Response) =>
  vi.stubGlobal("fetch", async (url: string, init: RequestInit) => respond(url, init));

afterEach(() => void vi.useRealTimers());

describe.each([...LOGINS, ...OTHERS])("%s", (name, respond) => {
  test("refuses nothing for good, and logs nobody out", async () => {
    const logOut = vi.fn<() => void>();
    useToken("token", logOut);
    serve(respond);
    const requests = [
      request("GET", "/users/@me"),
      request("POST", "/channels/1/messages", { body: {} }),
      request("DELETE", "/channels/1"),
      download("/export", "token"),
      requestOnce("/remote"),
      readStart("/cdn/a?", 10),
      loadPicture("/cdn/a", 1000),
      loadFile("/cdn/a", "a", new AbortController().signal, () => {}),
    ];
    const outcomes = await Promise.all(requests.map((sent) => sent.catch((error: unknown) => error)));
    for (const outcome of outcomes) expect(outcome).toBeInstanceOf(ProxyRefusal);
    expect(logOut).not.toHaveBeenCalled();
    expect([await fileStatus("/cdn/a"), await askSetup({})]).toEqual(["loadFailed", "silent"]);
  });

  test("is not the client", async () => {
    serve(respond);
    expect(await serverPage()).toBe("");
    expect(await pageResponder()).toBe(LOGINS.some(([login]) => login === name) ? "login" : "proxy");
    await expect(precache({} as Cache, "/")).rejects.toThrow(/^\/$/);
  });
});

test("a proxy's limits apply, without its words", async () => {
  vi.useFakeTimers();
  const responses = [
    new Response("Slow down", { status: 429, headers: { "Retry-After": "7" } }),
    Response.json({ message: "Nope" }, { status: 413 }),
  ];
  serve(() => responses.shift() as Response);
  const limited = vi.fn<(seconds: number) => void>();
  const sent = request("GET", "/users/@me", { limited }).catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(7000);
  expect(limited.mock.lastCall?.[0]).toBe(7);
  expect(await sent).toMatchObject({ status: 413, message: expect.stringContaining("proxy") });
});

test("a login page in the browser's cache is passed", async () => {
  serve((_, { cache }) => (cache === "reload" ? Response.json(1) : html(200)));
  expect(await request("GET", "/users/@me")).toBe(1);
});

test("only the response for the page decides whether a login is due", async () => {
  vi.useFakeTimers();
  watchProxyLogin();
  const needsLoginAfter = async (page: () => Response) => {
    serve((url) => (url === "/" ? page() : html(403)));
    await request("GET", "/users/@me").catch(() => {});
    dispatchEvent(new Event("focus"));
    await vi.advanceTimersByTimeAsync(10_000);
    return session.needsProxyLogin;
  };
  expect(await needsLoginAfter(app)).toBe(false);
  expect(await needsLoginAfter(() => html(502))).toBe(false);
  expect(await needsLoginAfter(() => html(403))).toBe(true);
  expect(await needsLoginAfter(app)).toBe(false);
});
