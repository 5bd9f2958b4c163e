// @vitest-environment happy-dom
// The ways to log in and sign up. A step whose response was lost is neither repeated nor reported as failed.
import { cleanup, configure, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { createFromTemplate } from "../src/actions/community/outside.ts";
import { createCommunity } from "../src/actions/guilds/firstSteps.ts";
import { acceptInvite } from "../src/actions/guilds/guilds.ts";
import { connection } from "../src/actions/users/session.ts";
import { keep, read } from "../src/store/shell/kept.ts";
import { began, ended } from "../src/store/users/session.ts";
import { Security } from "../src/views/users/Account.tsx";
import { AddDevice } from "../src/views/users/AddDevice.tsx";
import CodeLogin from "../src/views/users/auth/CodeLogin.tsx";
import Entry, { type Kind } from "../src/views/users/auth/Entry.tsx";
import { GUILD, logIn } from "./support/session.ts";

configure({ asyncUtilTimeout: 30_000 });

const LOST = null;
const REJECTED = { code: 50035 };
const CLOSED = { mode: "closed", providers: [] };
const INVITE = { code: "code", guild: { id: GUILD, name: "Den" }, channel: null };

/** Give each route its responses in order, of which the last one repeats. Return the requested routes. */
function serve(routes: Record<string, (object | typeof LOST)[]>): string[] {
  const requested: string[] = [];
  const all: typeof routes = { "GET /auth/registration": [{ mode: "open", providers: [] }], ...routes };
  vi.stubGlobal("fetch", (url: string, init: RequestInit) => {
    const route = `${init.method} ${url.replace(/^.api.v10|\?.*/g, "")}`;
    const queue = all[route] ?? [REJECTED];
    const body = queue.length > 1 ? queue.shift() : queue[0];
    requested.push(route);
    if (!body) return Promise.reject(new TypeError("Failed to fetch"));
    return Promise.resolve(Response.json(body, { status: body === REJECTED ? 404 : 200 }));
  });
  return requested;
}

async function submit(): Promise<void> {
  const username = screen.queryByLabelText<HTMLInputElement>("Username");
  const password = screen.getByLabelText<HTMLInputElement>(/^(New p|P)assword$/);
  if (username && !username.value) fireEvent.input(username, { target: { value: "dan" } });
  fireEvent.input(password, { target: { value: "a long password" } });
  fireEvent.submit(password.form as HTMLFormElement);
  await new Promise((done) => setTimeout(done));
}

const open = (kind: Kind) => render(() => <Entry kind={kind} code="code" />);

beforeEach(() => {
  localStorage.clear();
  sessionStorage.clear();
  ended("");
});

afterEach(() => {
  cleanup();
  // A login's connection listens to the document, which later files share.
  connection?.stop();
});

const FORMS: [Kind, string, Record<string, object[]>][] = [
  ["register", "POST /auth/register", {}],
  ["invite", "POST /auth/register", { "GET /invites/code": [INVITE, REJECTED] }],
  ["claim", "POST /auth/register", { "POST /auth/claim/check": [{ valid: true }, { valid: false }] }],
  ["reset", "POST /auth/reset", { "POST /auth/reset/check": [{ username: "dan" }, { username: null }] }],
];

for (const isReloaded of [false, true]) {
  test.each(FORMS)(`a retry of the %s form logs in, reloaded: ${isReloaded}`, async (kind, route, checks) => {
    // A ticket shows that the login succeeded, without opening a gateway connection.
    const requested = serve({
      ...Object.fromEntries(Object.entries(checks).map(([key, list]) => [key, [...list]])),
      [route]: [LOST, REJECTED],
      "POST /auth/login": [{ ticket: "second" }],
    });
    open(kind);
    await new Promise((done) => setTimeout(done));
    await submit();
    await screen.findByRole("alert");
    if (isReloaded) {
      cleanup();
      open(kind);
      if (kind !== "register") await screen.findByRole("button", { name: /^Log in/ });
    }
    await submit();
    await screen.findByRole("heading", { name: "Two-factor authentication" });
    expect(requested.filter((other) => other === route)).toHaveLength(1);
  });
}

test("a rejected registration never turns into a login", async () => {
  const requested = serve({});
  open("register");
  for (let attempt = 0; attempt < 2; attempt += 1) {
    await submit();
    await screen.findByRole("alert");
  }
  expect(requested.slice(1)).toEqual(["POST /auth/register", "POST /auth/register"]);
});

test("the login form offers an account only while registration is open", async () => {
  serve({});
  open("login");
  expect((await screen.findByRole("link", { name: "Create one" })).getAttribute("href")).toBe("/register");
  cleanup();
  open("register");
  await screen.findByRole("heading", { name: "Create an account" });
  cleanup();

  serve({ "GET /auth/registration": [CLOSED] });
  open("login");
  await new Promise((done) => setTimeout(done));
  await screen.findByText(/Forgot your password/);
  expect(screen.queryByRole("link", { name: "Create one" })).toBeNull();
});

test("an invite offers only a login while registration is closed", async () => {
  serve({ "GET /auth/registration": [CLOSED], "GET /invites/code": [INVITE] });
  open("invite");
  await screen.findByText(/This server isn't accepting new accounts/);
  await screen.findByRole("button", { name: "Log in and join" });
  expect(screen.queryByRole("button", { name: "I don't have an account" })).toBeNull();
});

test("a used reset link says so before a password is typed", async () => {
  serve({ "POST /auth/reset/check": [{ username: null }] });
  open("reset");
  await screen.findByText(/already saved a new password, log in/);
});

test.each([
  ["POST /guilds", () => createCommunity({ name: "Den" })],
  ["POST /guilds/templates/code", async () => (await createFromTemplate("code", "Den")).id],
])("a retry of %s returns the first community", async (route, create) => {
  logIn();
  serve({ [route]: [LOST, LOST, { id: GUILD }] });
  const { calls } = vi.spyOn(globalThis, "fetch").mock;
  await expect(create()).rejects.toThrow();
  await expect(create()).rejects.toThrow();
  expect(await create()).toBe(GUILD);
  const keys = calls.slice(0, 3).map(([, init]) => new Headers(init?.headers).get("Idempotency-Key"));
  expect([...new Set(keys)]).toEqual([expect.any(String)]);
});

test("an invite is accepted again after a lost response", async () => {
  serve({ "POST /invites/code": [LOST, { ...INVITE, is_member: false }] });
  expect((await acceptInvite("code")).applying).toBe(true);
});

/** Give the page an authenticator, which cancels as many prompts as `cancels` says. Return its prompts. */
function givePasskeys(cancels = 0): string[] {
  const prompts: string[] = [];
  const ask = (verb: string) => async () => {
    if (prompts.push(verb) <= cancels) throw new DOMException("", "NotAllowedError");
    return { id: "a", rawId: new ArrayBuffer(1), response: {} };
  };
  vi.stubGlobal("PublicKeyCredential", { isUserVerifyingPlatformAuthenticatorAvailable: async () => true });
  Object.defineProperty(navigator, "credentials", { value: { create: ask("create"), get: ask("get") }, configurable: true });
  vi.stubGlobal(
    "WebSocket",
    class extends EventTarget {
      close() {}
    },
  );
  return prompts;
}

const CHALLENGE = { ticket: "t", challenge: JSON.stringify({ publicKey: { challenge: "AA" } }) };
const SIGNUP = "POST /auth/passwordless/register";
const click = async (name: string) => fireEvent.click(await screen.findByRole("button", { name }));

async function openPasskeySignup(responses: (object | typeof LOST)[]): Promise<void> {
  serve({
    "GET /auth/registration": [{ mode: "open", providers: [], passkey_origin: location.origin }],
    [`${SIGNUP}/start`]: [CHALLENGE],
    [SIGNUP]: responses,
    "POST /auth/passwordless/start": [CHALLENGE],
    "POST /auth/conditional/finish": [{ token: "new" }],
    "GET /users/@me/ways-in": [{ recovery_key: true }],
  });
  open("register");
  await screen.findByRole("button", { name: "Use a password instead" });
  fireEvent.input(screen.getByLabelText("Username"), { target: { value: "dan" } });
}

test("a canceled prompt and a lost request leave the device with one passkey", async () => {
  const prompts = givePasskeys(1);
  await openPasskeySignup([LOST, { token: "new", recovery_key: "THE-KEY" }]);
  await click("Create account");
  await screen.findByText(/No passkey was used/);
  await click("Create account");
  await vi.waitFor(() => expect(screen.getByRole("alert").textContent).not.toMatch(/No passkey/));
  await click("Create account");
  await screen.findByText("THE-KEY");
  expect(prompts).toEqual(["create", "create"]);
});

test("after a lost response, the new passkey logs in, and the unseen recovery key can be replaced", async () => {
  const prompts = givePasskeys();
  await openPasskeySignup([LOST, REJECTED]);
  await click("Create account");
  await screen.findByRole("alert");
  await click("Create account");
  await screen.findByRole("button", { name: "Create recovery key" });
  expect(prompts).toEqual(["create", "get"]);
});

test("a page that is discarded before the recovery key is saved shows it again, to its owner only", async () => {
  givePasskeys();
  await openPasskeySignup([{ token: "new", recovery_key: "THE-KEY" }]);
  await click("Create account");
  await screen.findByText("THE-KEY");
  const stored = Object.entries(sessionStorage) as [string, string][];
  const reload = () => {
    cleanup();
    for (const [name, value] of stored) sessionStorage.setItem(name, value);
    open("register");
  };
  reload();
  expect(screen.queryByText("THE-KEY")).not.toBeNull();
  cleanup();
  expect(JSON.stringify(Object.values(sessionStorage))).not.toContain("THE-KEY");
  began("another");
  reload();
  expect(screen.queryByText("THE-KEY")).toBeNull();
});

test("a recovery key is listed with its date, also in an account without passkeys", async () => {
  logIn();
  const key = { recovery_key: true, recovery_key_created_at: "2020-06-15T12:00:00Z" };
  serve({ "GET /users/@me/ways-in": [{ password: false, passkeys: [], identities: [], ...key }] });
  render(() => <Security />);
  await screen.findByText(/^Added on .*2020/, {}, { timeout: 3000 });
});

test("a rejected password doesn't block a sign-up with a passkey", async () => {
  givePasskeys();
  await openPasskeySignup([{ token: "new", recovery_key: "THE-KEY" }]);
  await click("Use a password instead");
  fireEvent.input(screen.getByLabelText("Password"), { target: { value: "short" } });
  await click("Create account");
  await click("Use a passkey instead");
  await click("Create account");
  await screen.findByText("THE-KEY");
});

const CODE_ROUTES = {
  "POST /auth/login-code/check": [{ username: "eve" }],
  "POST /auth/login-code/claim": [{ ticket: "t", number: "123" }],
  "POST /auth/login-code/finish": [{ token: "eve's" }],
};

test("a scanned code names its account, and never replaces the session of another tab", async () => {
  const requested = serve(CODE_ROUTES);
  render(() => <CodeLogin code="scanned" />);
  await screen.findByRole("heading", { name: "Log in as eve?" });
  expect(requested).toEqual(["POST /auth/login-code/check"]);
  await click("Log in");
  keep("token", "mine");
  await screen.findByRole("heading", { name: "You're already logged in" });
  expect(read("token", "")).toBe("mine");
});

test("a typed code is checked once it is complete, and logs in only after a question", async () => {
  const requested = serve(CODE_ROUTES);
  render(() => <CodeLogin code="" />);
  for (const value of ["abcd", "abcd-efg", "abcd-efgh"])
    fireEvent.input(screen.getByLabelText("Login code"), { target: { value } });
  await screen.findByText("Log in as eve?");
  expect(requested).toEqual(["POST /auth/login-code/check"]);
});

test("a logged-in browser ignores a scanned code", async () => {
  const requested = serve(CODE_ROUTES);
  keep("token", "mine");
  render(() => <CodeLogin code="scanned" />);
  await screen.findByRole("heading", { name: "You're already logged in" });
  await new Promise((done) => setTimeout(done));
  expect(requested).toEqual([]);
});

test("a device whose stored session turns out to have ended goes on with the scanned code", async () => {
  serve(CODE_ROUTES);
  began("revoked");
  render(() => <CodeLogin code="scanned" />);
  await screen.findByRole("heading", { name: "You're already logged in" });
  ended("Logged out");
  await screen.findByRole("heading", { name: "Log in as eve?" }, { timeout: 3000 });
});

test("a claim that is canceled on a slow link never logs in later", async () => {
  serve(CODE_ROUTES);
  render(() => <CodeLogin code="scanned" />);
  fireEvent.click(await screen.findByRole("button", { name: "Log in" }));
  fireEvent.click(screen.getByRole("button", { name: "Cancel" }));
  cleanup();
  await new Promise((done) => setTimeout(done, 20));
  expect(read("loginClaim", null)).toBeNull();
});

test("the approving device finds its claimed code again after a reload", async () => {
  const requested = serve({
    "GET /auth/login-code": [{ state: "claimed", same_network: null }],
    "POST /auth/login-code/approve": [{}],
  });
  const onClose = vi.fn();
  render(() => <AddDevice onClose={onClose} />);
  fireEvent.input(await screen.findByLabelText("Number on the new device", {}, { timeout: 3000 }), { target: { value: "123" } });
  expect(screen.queryByText(/network/)).toBeNull();
  await vi.waitFor(() => expect(onClose).toHaveBeenCalledOnce());
  cleanup();
  expect(requested).not.toContain("DELETE /auth/login-code");
});
