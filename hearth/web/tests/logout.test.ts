// @vitest-environment happy-dom
// A logout takes effect at once on any link, reaches the server eventually, and loses no message without asking.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { request, useToken } from "../src/api/client.ts";
import { logOut, lost, resume } from "../src/actions/users/session.ts";
import { removeSoon } from "../src/parts/messages/undo.ts";
import { dropQuestion, question } from "../src/parts/shell/dialogs.ts";
import { draftOf } from "../src/parts/shell/drafts.ts";
import { askToLogOut } from "../src/parts/users/askToLogOut.ts";
import { draft, enqueue } from "../src/store/messages/outbox.ts";
import { setEditing } from "../src/store/messages/targets.ts";
import { keep, read } from "../src/store/shell/kept.ts";
import { began, myId, session } from "../src/store/users/session.ts";
import { logIn, M1, message, TEXT } from "./support/session.ts";

vi.mock("../src/gateway/network.ts");
vi.mock("../src/gateway/pool.ts");

const http = vi.fn<(url: string, init: RequestInit) => Promise<Response>>();
const tokensSent = () => http.mock.calls.map(([, init]) => new Headers(init.headers).get("Authorization"));

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("fetch", http);
  http.mockReset().mockReturnValue(new Promise(() => {}));
  localStorage.clear();
  began("old");
  useToken("old");
  logIn();
});

afterEach(() => void vi.clearAllTimers());

test("a silent server doesn't delay a logout, and the next page revokes the token", async () => {
  void logOut();
  expect([session.phase, read("token", null)]).toEqual(["out", null]);
  await vi.advanceTimersByTimeAsync(1);
  http.mockClear().mockResolvedValue(new Response(null, { status: 204 }));
  resume();
  await vi.advanceTimersByTimeAsync(1);
  expect([tokensSent(), read("revoking", null)]).toEqual([["old"], null]);
});

test("only the server's own answer ends the retries, which never use the next user's token", async () => {
  http.mockRejectedValueOnce(new TypeError("offline"));
  http.mockResolvedValueOnce(new Response(null, { status: 503 }));
  http.mockResolvedValueOnce(new Response("Log in to the proxy", { status: 401 }));
  // That makes the page ask for itself, without a token.
  http.mockResolvedValueOnce(new Response(null, { status: 502 }));
  http.mockResolvedValueOnce(Response.json({ code: 0 }, { status: 401 }));
  void logOut();
  useToken("new");
  await vi.advanceTimersByTimeAsync(60_000);
  expect([tokensSent(), read("revoking", null)]).toEqual([["old", "old", "old", null, "old"], null]);
});

test("other tabs follow without the server", async () => {
  keep("token", null);
  keep("revoking", ["old"]);
  dispatchEvent(new StorageEvent("storage", { key: "hearth.revoking" }));
  await vi.advanceTimersByTimeAsync(200);
  expect(session.phase).toBe("out");
});

test("a tab that wakes up with an ended session leaves the next login and its drafts alone", async () => {
  keep("token", "new");
  keep("draft.2.11", "half a thought");
  http.mockResolvedValue(Response.json({ ended: true }));
  void lost();
  await vi.advanceTimersByTimeAsync(200);
  expect([session.phase, read("token", null), read("draft.2.11", null)]).toEqual(["out", "new", "half a thought"]);
});

test("a logout aborts the changes that are on their way, but not the last read marks", () => {
  void request("POST", `/channels/${TEXT}/messages`, { key: "5", isRepeatable: true });
  void request("POST", "/read-states/ack-bulk", { keepalive: true });
  void logOut();
  void request("POST", "/auth/login");
  expect(http.mock.calls.map(([, init]) => init.signal?.aborted)).toEqual([true, false, false]);
});

test("a stored edit counts as unsent", () => {
  keep(`unfinished.${myId()}./channels/1/messages/2`, { id: "a", method: "PATCH" });
  askToLogOut();
  expect(question()).toBeTruthy();
  expect(session.phase).not.toBe("out");
  dropQuestion();
});

test("nothing is asked without unsent messages", () => {
  askToLogOut();
  expect([session.phase, question()]).toEqual(["out", null]);
});

test.each(["this", "another"])("an unsent message of %s tab needs a confirmation", (tab) => {
  const message = { nonce: "5", channel_id: TEXT, content: "On my way", at: 0 };
  if (tab === "this") enqueue(message);
  else keep("outbox.1.5", message);
  askToLogOut();
  expect(session.phase).toBe("in");
  void question()?.run();
  expect([session.phase, question(), read("outbox.1.5", null)]).toEqual(["out", null, null]);
});

const DRAFTS: Record<string, () => unknown> = {
  "a composer's text": () => draft(TEXT, "For tomorrow"),
  "another tab's text": () => keep(`draft.1.${TEXT}`, "For tomorrow"),
  "an attached file": () => keep("uploads.1.7", [{ key: "5" }]),
  "a post's title": () => keep(`postTitle.1.${TEXT}`, "Minutes"),
  "an open edit": () => setEditing(TEXT, M1),
  "a form's text": () => draftOf("account.bio", () => "").set("Potter"),
};

test.each(Object.keys(DRAFTS))("%s needs a confirmation", (kind) => {
  DRAFTS[kind]?.();
  askToLogOut();
  expect([session.phase, question()?.title]).toEqual(["in", "Log out and delete your drafts?"]);
  void question()?.run();
  expect(session.phase).toBe("out");
});

test("blank text and an open dialog are no drafts", () => {
  draft(TEXT, " ");
  draftOf("security.dialog", () => "").set("add");
  askToLogOut();
  expect(session.phase).toBe("out");
});

test("a logout first sends a deletion that could still be undone, and waits for it only briefly", async () => {
  removeSoon([message(M1)]);
  askToLogOut();
  await vi.advanceTimersByTimeAsync(1);
  expect([http.mock.calls[0]?.[1].method, session.phase]).toEqual(["DELETE", "in"]);
  await vi.advanceTimersByTimeAsync(1000);
  expect(session.phase).toBe("out");
});

test.each([logOut, lost])("the end of a session removes the service worker's keys: %o", async (end) => {
  const remove = vi.fn<(name: string) => Promise<boolean>>(() => Promise.resolve(true));
  vi.stubGlobal("caches", { delete: remove });
  void end();
  await vi.waitFor(() => expect(session.phase).toBe("out"), 30_000);
  expect(remove).toHaveBeenCalledWith("hearth.person");
});
