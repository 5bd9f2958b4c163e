// @vitest-environment happy-dom
// A new token keeps every tab logged in, in whichever order the close, the 401s and the response arrive.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ann, ready, TEXT } from "../../../tests/support/session.ts";
import { request } from "../../api/client.ts";
import { keep, read } from "../../store/shell/kept.ts";
import { ended, seemsConnected, session, token } from "../../store/users/session.ts";
import { disableTotp, enableTotp } from "./mfa.ts";
import { changeAccount, endSessions, enter, logOut, resume } from "./session.ts";

vi.mock("../../gateway/network.ts");
vi.mock("../../gateway/pool.ts");

let sockets: FakeSocket[];
/** The only token that the server accepts. */
let valid: string;
let rotation: PromiseWithResolvers<Response>;

class FakeSocket {
  static OPEN = 1;
  readyState = 1;
  identifiedAs = "";
  onmessage?: (event: { data: string }) => void;
  onclose?: (event: { code: number }) => void;

  constructor() {
    sockets.push(this);
  }

  emit(payload: object): void {
    setTimeout(() => this.onmessage?.({ data: JSON.stringify(payload) }));
  }

  send(text: string): void {
    const { op, d } = JSON.parse(text) as { op: number; d: { token: string } };
    if (op === 1) this.emit({ op: 11 });
    if (op !== 2) return;
    this.identifiedAs = d.token;
    this.emit({ op: 0, t: "READY", s: 1, d: ready() });
  }

  close(): void {}
}

async function wait(ms = 500): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
  for (const socket of sockets) {
    if (!socket.identifiedAs) socket.emit({ op: 10, d: { heartbeat_interval: 1e9 } });
  }
  await vi.advanceTimersByTimeAsync(10);
}

function revoke(): void {
  valid = "new";
  sockets[0]?.onclose?.({ code: 4004 });
}

const state = () => [session.phase, session.connection, token(), sockets.at(-1)?.identifiedAs];
const CONTINUED = ["in", "ready", "new", "new"];
const DRAFT = `draft.1.${TEXT}`;

beforeEach(async () => {
  vi.useFakeTimers();
  localStorage.clear();
  sockets = [];
  valid = "old";
  rotation = Promise.withResolvers();
  vi.stubGlobal("WebSocket", FakeSocket);
  vi.stubGlobal("fetch", async (url: string, init: RequestInit) => {
    if (url.endsWith("/auth/sessions/ended")) return Response.json({ ended: false });
    if (new Headers(init.headers).get("Authorization") !== valid) return Response.json({ code: 0 }, { status: 401 });
    return /@me$|totp/.test(url) ? rotation.promise : Response.json("ok");
  });
  enter({ token: "old" });
  await wait();
  keep(DRAFT, "half a thought");
});

afterEach(() => void vi.clearAllTimers());

const changePassword = () => changeAccount({ password: "a", new_password: "b" });

test.each([
  ["a password change", changePassword],
  ["turning on two-factor authentication", () => enableTotp("a", "b", "c")],
  ["turning it off", () => disableTotp("c")],
])("the close and a 401 can overtake the response to %s", async (_, change) => {
  const changed = change();
  await wait();
  revoke();
  const refused = request("GET", "/a");
  await wait(3000);
  expect([session.phase, seemsConnected()]).toEqual(["in", true]);
  rotation.resolve(Response.json({ ...ann, token: "new" }));
  await wait();
  await changed;
  expect([await refused, ...state()]).toEqual(["ok", ...CONTINUED]);
});

test("a close after the response changes nothing", async () => {
  rotation.resolve(Response.json({ ...ann, token: "new" }));
  await changePassword();
  revoke();
  await wait();
  expect([sockets.length, ...state()]).toEqual([2, ...CONTINUED]);
});

test("a lost response leads to the login, and keeps the drafts", async () => {
  const changed = changePassword().catch(() => "failed");
  await wait();
  revoke();
  rotation.reject(new TypeError("Failed to fetch"));
  await wait(10_000);
  expect([await changed, session.phase, read(DRAFT, null)]).toEqual(["failed", "out", "half a thought"]);
  expect(session.reason).toContain("probably saved");
});

test("every tab says that an unanswered change was probably saved", async () => {
  keep("unansweredChange", true);
  revoke();
  await wait();
  expect(session.reason).toContain("probably saved");
});

test("a reload still says that an unanswered change was probably saved, until the next login", async () => {
  const changed = changePassword().catch(() => {});
  await wait();
  revoke();
  rotation.reject(new TypeError("Failed to fetch"));
  await wait(10_000);
  await changed;
  const reasonAfterReload = () => {
    ended("");
    resume();
    return session.reason;
  };
  expect(reasonAfterReload()).toContain("probably saved");
  enter({ token: "new" });
  expect(reasonAfterReload()).toBe("");
});

test("a refused change doesn't explain a later logout", async () => {
  rotation.resolve(Response.json({ code: 50035 }, { status: 400 }));
  await changePassword().catch(() => {});
  revoke();
  await wait();
  expect(session.reason).toBe("You were logged out. Log in again.");
});

test("a change that is itself refused doesn't wait for its own response", async () => {
  valid = "other";
  const changed = changePassword().catch(() => "failed");
  await wait();
  expect([await changed, session.phase]).toEqual(["failed", "out"]);
});

test("a tab waits for another tab's response", async () => {
  keep("rotatingSince", Date.now());
  revoke();
  await wait(3000);
  keep("replacedTokens", ["old"]);
  keep("token", "new");
  keep("rotatingSince", null);
  await wait();
  expect(state()).toEqual(CONTINUED);
});

test("a tab follows the stored token before its connection is closed", async () => {
  keep("replacedTokens", ["old", "skipped"]);
  keep("token", "new");
  dispatchEvent(new StorageEvent("storage", { key: "hearth.token" }));
  await wait();
  expect(state()).toEqual(CONTINUED);
});

test("a tab that crashed during a change delays the logout only for a minute", async () => {
  keep("rotatingSince", Date.now());
  revoke();
  await wait(61_000);
  expect(session.phase).toBe("out");
});

test("the next login doesn't continue an earlier session", async () => {
  keep("replacedTokens", ["older"]);
  enter({ token: "somebody else's" });
  await wait();
  expect(read("replacedTokens", null)).toBeNull();
});

test("a response after a logout doesn't log in again", async () => {
  const changed = changePassword().catch(() => {});
  await wait();
  void logOut(true);
  rotation.resolve(Response.json({ ...ann, token: "new" }));
  await wait();
  await changed;
  expect([session.phase, read("token", null)]).toEqual(["out", null]);
});

test.each([
  ["another account revokes", "2", ["MQ.a.a"]],
  ["the same account keeps", "1", []],
])("a login to %s the session that another tab has stored", async (_, userId, expected) => {
  const revoked: unknown[] = [];
  vi.stubGlobal("fetch", async (url: string, init: RequestInit) => {
    if (url.endsWith("/auth/logout")) revoked.push(new Headers(init.headers).get("Authorization"));
    return new Response(null, { status: 204 });
  });
  keep("token", "MQ.a.a");
  const next = `${btoa(userId).replaceAll("=", "")}.b.b`;
  enter({ token: next });
  await wait();
  expect([revoked, read("token", null), read(DRAFT, null)]).toEqual([expected, next, "half a thought"]);
});

test("logging out devices skips those that have gone", async () => {
  const loggedOut: string[] = [];
  vi.stubGlobal("fetch", async (_: string, init: { body: string }) => {
    const hashes = (JSON.parse(init.body) as { session_id_hashes: string[] }).session_id_hashes;
    const errors = { session_id_hashes: { [hashes.indexOf("gone")]: { _errors: [{ code: "INVALID_SESSION", message: "No" }] } } };
    if (hashes.includes("gone")) return Response.json({ code: 50035, errors }, { status: 400 });
    loggedOut.push(...hashes);
    return new Response(null, { status: 204 });
  });
  const done = endSessions(["a", "gone", "b"], "password");
  await wait();
  await done;
  expect(loggedOut).toEqual(["a", "b"]);
});
