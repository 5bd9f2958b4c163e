// Tests of clicks on notifications. Browsers let no program click on them, so a stand-in for the browser does.
import { afterEach, expect, test, vi } from "vitest";
import { clicked, show } from "./notices.ts";
import type { ClickEvent, Page, Scope } from "./types.ts";

const PERSON = { token: "secret", words: { failed: "failed", answer: "Answer", decline: "Decline" } };

/** Return a browser with these pages, and a log of what the worker asks of it. */
function browser(pages: boolean[], status = 200) {
  const log: unknown[] = [];
  const page = (focused: boolean, at: number) =>
    ({ focused, postMessage: (said: unknown) => log.push([at, said]), focus: async () => log.push([at, "focus"]) }) as unknown as Page;
  const scope = {
    registration: { scope: "https://chat.example.org/", showNotification: async (title: string, { body }: NotificationOptions) => log.push([title, body]) },
    clients: { matchAll: async () => pages.map(page), openWindow: async (url: string) => log.push(["open", url]) },
  } as unknown as Scope;
  vi.stubGlobal("caches", { open: async () => ({ match: async () => new Response(JSON.stringify(PERSON)) }) });
  vi.stubGlobal("fetch", async (url: string, { headers, body }: { headers: Record<string, string>; body: string }) => {
    log.push([url, headers.Authorization, JSON.parse(body)]);
    return new Response(null, { status });
  });
  const click = (path: string, more: Partial<ClickEvent> = {}) => {
    const notification = { title: "Ann", data: { path }, close: () => log.push("closed") };
    return clicked(scope, { notification, action: "", ...more } as unknown as ClickEvent);
  };
  return { log, click, scope };
}

afterEach(() => vi.unstubAllGlobals());

const PATH = "/channels/1/2/3";

test("a click opens the message in the page with the focus, or in a new one", async () => {
  const open = browser([false, true]);
  await open.click(PATH);
  expect(open.log).toEqual(["closed", [1, { open: PATH, reply: false }], [1, "focus"]]);
  const closed = browser([]);
  await closed.click("/settings");
  expect(closed.log).toEqual(["closed", ["open", "/settings"]]);
});

test("buttons mark a message as read, and reply to it", async () => {
  const { log, click } = browser([true]);
  await click(PATH, { action: "read" });
  await click(PATH, { action: "reply", reply: "on my way" });
  await click(PATH, { action: "reply" });
  expect(log).toEqual([
    "closed", ["/api/v10/channels/2/messages/3/ack", "secret", { token: null }],
    "closed", ["/api/v10/channels/2/messages", "secret", { content: "on my way", message_reference: { message_id: "3", fail_if_not_exists: false }, archive_consent: false, nonce: expect.any(String), enforce_nonce: true, last_read_id: "3" }],
    "closed", [0, { open: PATH, reply: true }], [0, "focus"],
  ]);
});

test("a push is shown even if the storage hangs", async () => {
  vi.useFakeTimers();
  const { log, scope } = browser([true]);
  vi.stubGlobal("caches", { open: () => new Promise(() => {}) });
  void show(scope, JSON.stringify({ notification: { title: "Ann", body: "hi" } }));
  await vi.advanceTimersByTimeAsync(2000);
  vi.useRealTimers();
  expect(log).toEqual([["Ann", "hi"]]);
});

test("a message makes one sound, and closes its predecessor on an iPhone", async () => {
  const { log, scope } = browser([]);
  vi.stubGlobal("navigator", { userAgent: "iPhone" });
  const open = [1, 2].map((at) => ({ data: { at }, close: () => log.push(at) }));
  Object.assign(scope.registration, { getNotifications: async () => open });
  const shown = vi.spyOn(scope.registration, "showNotification").mockResolvedValue();
  const push = JSON.stringify({ notification: { navigate: PATH, tag: "c2", timestamp: 2 } });
  await show(scope, push);
  expect(log).toEqual([1]);
  await show(scope, push);
  expect(shown.mock.calls.map(([, options]) => options?.silent)).toEqual([false, true]);
});

test("a call has buttons only while it rings", async () => {
  const { log, click, scope } = browser([]);
  await click("/channels/@me/2", { action: "decline" });
  expect(log).toEqual(["closed", ["/api/v10/channels/2/call/stop-ringing", "secret", {}]]);
  const shown = vi.spyOn(scope.registration, "showNotification");
  for (const kind of ["call", "missed_call"]) await show(scope, JSON.stringify({ notification: { navigate: PATH, data: { kind } } }));
  expect(shown.mock.calls[0]?.[1]).toMatchObject({ requireInteraction: true, actions: [{ action: "answer" }, { action: "decline" }] });
  expect(shown.mock.calls[1]?.[1]).not.toHaveProperty("actions");
});

test("a reply that the server refuses is shown again", async () => {
  const { log, click } = browser([], 403);
  await click(PATH, { action: "reply", reply: "hi" });
  expect(log.at(-1)).toEqual(["Ann", "failed\nhi"]);
});

test("a reply that only a proxy's login page has answered is shown again", async () => {
  const { log, click } = browser([]);
  vi.stubGlobal("fetch", async () => new Response("Log in", { headers: { "Content-Type": "text/html" } }));
  await click(PATH, { action: "reply", reply: "hi" });
  expect(log.at(-1)).toEqual(["Ann", "failed\nhi"]);
});

test("opening a failed reply keeps its text on screen", async () => {
  const { click, scope } = browser([], 403);
  const shown = vi.spyOn(scope.registration, "showNotification");
  await click(PATH, { action: "reply", reply: "hi" });
  const close = vi.fn<() => void>();
  await clicked(scope, { notification: { ...shown.mock.calls[0]?.[1], close }, action: "" } as unknown as ClickEvent);
  expect(close).not.toHaveBeenCalled();
});

test.each([
  [1, []],
  [Infinity, [{ body: "failed\nhi", tag: "" }]],
])("a reply that meets %d silent connections is posted once, or shown where no push replaces it", async (silent, notices) => {
  vi.useFakeTimers();
  const { click, scope } = browser([]);
  const shown = vi.spyOn(scope.registration, "showNotification");
  // Fake timers don't drive the real one.
  const timeout = vi.spyOn(AbortSignal, "timeout").mockImplementation((ms) => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), ms);
    return controller.signal;
  });
  const bodies: unknown[] = [];
  vi.stubGlobal("fetch", (_: string, { body, signal }: RequestInit) => {
    bodies.push(body);
    if (bodies.length > silent) return Promise.resolve(new Response());
    return new Promise((_done, fail) => signal?.addEventListener("abort", fail));
  });
  const ended = vi.fn<() => void>();
  void click(PATH, { action: "reply", reply: "hi" }).then(ended);
  await vi.advanceTimersByTimeAsync(30_000);
  timeout.mockRestore();
  vi.useRealTimers();
  expect(ended).toHaveBeenCalled();
  expect(new Set(bodies).size).toBe(1);
  expect(shown.mock.calls.map(([, options]) => options)).toMatchObject(notices);
});

test("a reply in a DM goes out once the server has confirmed that it isn't encrypted", async () => {
  const { click } = browser([]);
  const server = vi.fn<(url: string, init: RequestInit) => Promise<Response>>(async () => Response.json({ id: "2" }));
  vi.stubGlobal("fetch", server);
  await click("/channels/@me/2/3", { action: "reply", reply: "hi" });
  expect(server.mock.calls.map(([url, { method }]) => `${method} ${url}`)).toEqual(["GET /api/v10/channels/2", "POST /api/v10/channels/2/messages"]);
});
