// @vitest-environment happy-dom
// A device announces every alert that it didn't cause, until its own user dismisses it there.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ann, bob, logIn, ready, receive } from "../../../tests/support/session.ts";
import { request } from "../../api/client.ts";
import type { SecurityEventObject } from "../../core/api/schema.ts";
import { compare, idAt } from "../../core/api/snowflake.ts";
import { keep } from "../../store/shell/kept.ts";
import { ALERT_MARKS, dismissAlertsThrough, securityAlerts, unseenAlertId } from "../../store/users/securityAlerts.ts";
import { prepareReview } from "./security.ts";
import { checkSecurityAlerts } from "./securityAlerts.ts";
import { logOut } from "./session.ts";

const MINUTE_MS = 60_000;

let history: SecurityEventObject[];
let sessionStartedAt: number;
let accountCreatedAt: number;
let items: object[];

function respond(address: string): unknown {
  const { pathname, searchParams } = new URL(address, location.origin);
  if (pathname.endsWith("/@me")) return { id: idAt(accountCreatedAt) };
  if (pathname.endsWith("/review")) return { items };
  const before = searchParams.get("before");
  const events = history.filter(({ id }) => !before || compare(id, before) < 0).slice(0, Number(searchParams.get("limit")));
  return { events, session_started_at: new Date(sessionStartedAt).toISOString() };
}

/** Record an event a second from now. */
function happen(type: string, more: Partial<SecurityEventObject> = {}): SecurityEventObject {
  vi.advanceTimersByTime(1000);
  const created = { id: idAt(Date.now()), created_at: new Date().toISOString() };
  const event = { ...created, type, detail: null, os: null, platform: null, alert: true, current: false, ...more };
  history.unshift(event);
  receive("SECURITY_EVENT_CREATE", { ...event, current: false });
  return event;
}

async function announced(): Promise<string[]> {
  await checkSecurityAlerts();
  return securityAlerts().map(({ type }) => type);
}

function storeMarks(marks: object | null): void {
  keep(ALERT_MARKS, marks);
  dispatchEvent(new StorageEvent("storage", { key: `hearth.${ALERT_MARKS}` }));
  vi.advanceTimersByTime(200);
}

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("fetch", async (address: string) => Response.json(respond(address)));
  localStorage.clear();
  storeMarks(null);
  history = [];
  items = [{ type: "email" }];
  sessionStartedAt = Date.now();
  accountCreatedAt = Date.now();
  logIn();
});

afterEach(() => void vi.clearAllTimers());

test("a new device announces neither its own login nor earlier alerts, and asks only once", async () => {
  happen("passkey_added");
  sessionStartedAt = Date.now();
  happen("login", { current: true });
  expect([await announced(), unseenAlertId()]).toEqual([[], undefined]);
});

test.each([
  ["POST", "/users/@me/mfa/webauthn/credentials", "passkey_added"],
  ["POST", "/users/@me/sso/identities", "identity_added"],
  ["POST", "/users/@me/recovery-key", "recovery_key_created"],
  ["POST", "/users/@me/dm-keys", "dm_key_replaced"],
  ["POST", "/users/@me/mfa/codes-verification", "backup_codes_created"],
  ["POST", "/users/@me/security/review/remove", "email_removed"],
  ["POST", "/oauth2/authorize?client_id=1", "app_authorized"],
  ["POST", "/applications/1/bot/reset", "bot_token_reset"],
  ["POST", "/applications/1/reset", "app_secret_reset"],
])("%s %s explains one %s, but not a later one from a copy of the token", async (method, path, type) => {
  await request(method, path);
  happen(type, { current: true });
  vi.advanceTimersByTime(10 * MINUTE_MS);
  expect(await announced()).toEqual([]);
  happen(type, { current: true });
  expect(await announced()).toEqual([type]);
});

test.each([
  ["/users/@me", "email", "email_removed"],
  ["/users/@me", "username", "username_changed"],
  ["/applications/1", "redirect_uris", "app_url_added"],
  ["/applications/1", "interactions_endpoint_url", "app_changed"],
  ["/guilds/1", "owner_id", "guild_transferred"],
])("only an edit of %s with the field %s explains %s", async (path, field, type) => {
  await request("PATCH", path, { body: { [field]: null } });
  happen(type, { current: true });
  expect(await announced()).toEqual([]);
  await request("PATCH", path, { body: { description: "Hello", [field]: undefined } });
  happen(type, { current: true });
  expect(await announced()).toEqual([type]);
});

test("a copy of the token that repeats an approval right away is announced, at every check", async () => {
  await request("POST", "/auth/login-code/approve");
  happen("login", { approved: true });
  const stolen = happen("login", { approved: true });
  await announced();
  await announced();
  expect(securityAlerts()).toEqual([stolen]);
});

test("one request explains all events of its moment, and the next one its own", async () => {
  const save = () => request("PATCH", "/applications/1", { body: { redirect_uris: [] } });
  await save();
  const first = happen("app_url_added", { current: true });
  history.unshift({ ...first, id: idAt(Date.now() + 1) });
  await save();
  happen("app_url_added", { current: true });
  expect(await announced()).toEqual([]);
});

test("a change here explains neither another kind nor another session's", async () => {
  await request("POST", "/users/@me/recovery-key");
  happen("passkey_added", { current: true });
  happen("recovery_key_created");
  expect(await announced()).toEqual(["recovery_key_created", "passkey_added"]);
});

test("an approval here explains that login, but neither another one nor an approval by a copy of the token", async () => {
  await request("POST", "/auth/login-code/approve");
  happen("login", { approved: true });
  expect(await announced()).toEqual([]);
  happen("login", { detail: "code" });
  vi.advanceTimersByTime(10 * MINUTE_MS);
  happen("login", { approved: true });
  expect(await announced()).toEqual(["login", "login"]);
});

test("pages of harmless events don't hide an alert", async () => {
  happen("login");
  for (let count = 0; count < 120; count += 1) happen("logout_others", { alert: false });
  expect(await announced()).toEqual(["login"]);
});

test("a dismissal covers only what was shown, and outlasts a logout like the alerts after it", async () => {
  const shown = happen("login");
  await announced();
  happen("passkey_added");
  dismissAlertsThrough(shown.id);
  await logOut(true);
  sessionStartedAt = Date.now() + 1000;
  dispatchEvent(new StorageEvent("storage", { key: `hearth.${ALERT_MARKS}` }));
  vi.advanceTimersByTime(200);
  logIn();
  expect(await announced()).toEqual(["passkey_added"]);
});

test("an alert that nobody has dismissed returns after the next login", async () => {
  happen("email_changed");
  await announced();
  sessionStartedAt = Date.now() + 1000;
  expect(await announced()).toEqual(["email_changed"]);
});

test("another tab's dismissal counts, but not another user's", async () => {
  const { id } = happen("login");
  await announced();
  storeMarks({ [bob.id]: id });
  expect(securityAlerts()).toHaveLength(1);
  storeMarks({ [ann.id]: id });
  expect(securityAlerts()).toEqual([]);
});

test("the next user doesn't see the last one's alerts", async () => {
  happen("login");
  await announced();
  receive("READY", ready({ user: bob }));
  expect(securityAlerts()).toEqual([]);
});

test("a reset leads to the review, unless that is empty or the account is new and unused", async () => {
  happen("operator_action");
  happen("password_reset");
  happen("login", { current: true });
  expect(await prepareReview("secret")).toBe(false);
  accountCreatedAt -= 2 * 24 * 60 * MINUTE_MS;
  expect(await prepareReview("secret")).toBe(true);
  accountCreatedAt = Date.now();
  happen("login");
  expect(await prepareReview("secret")).toBe(true);
  items = [];
  expect(await prepareReview("secret")).toBe(false);
});
