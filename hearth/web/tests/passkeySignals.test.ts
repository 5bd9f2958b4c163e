// @vitest-environment happy-dom
// The device deletes a passkey only when the server has just said that it may.
import { createRoot } from "solid-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { registerWithPasskey } from "../src/actions/users/entry.ts";
import { syncPasskeys, whileAdding } from "../src/actions/users/passkeySignals.ts";
import { addPasskey, deletePasskey, logInWithPasskey, proveWithPasskey } from "../src/actions/users/signIn.ts";
import { watchAccount } from "../src/actions/users/watchAccount.ts";
import { apply } from "../src/store/index.ts";
import { ended, me } from "../src/store/users/session.ts";
import { logIn } from "./support/session.ts";

type Reply = [status: number, body: object] | "lost";

const PASSKEYS = "/users/@me/mfa/webauthn/credentials";
const CHECK = "/auth/passwordless/check";
const LIST = "/users/@me/passkey-signals";
const SIGNUP = "/auth/passwordless/register";
const LOGIN = "/auth/conditional/finish";
const CHALLENGE: Reply = [200, { ticket: "t", challenge: JSON.stringify({ publicKey: { challenge: "AA" } }) }];
const REJECTED: Reply = [400, { code: 50035, errors: { credential: { _errors: [{ code: "UNKNOWN_PASSKEY", message: "" }] } } }];
const LIMITED: Reply = [429, { code: 20028, retry_after: 0 }];
const ACCOUNT = { origin: location.origin, user_handle: "MQ", name: "dan", display_name: "Dan", credential_ids: ["AA"] };

const device = {
  signalUnknownCredential: vi.fn(() => new Promise(() => {})),
  signalAllAcceptedCredentials: vi.fn(() => new Promise(() => {})),
  signalCurrentUserDetails: vi.fn(() => new Promise(() => {})),
};

/** Give each path its replies in order, of which the last one repeats. Other paths return a challenge. */
function serve(paths: Record<string, Reply[]>): void {
  const all: typeof paths = { [CHECK]: [[200, { obsolete: true }]], [LIST]: [[200, ACCOUNT]], ...paths };
  vi.stubGlobal("fetch", (url: string) => {
    const queue = all[url.replace("/api/v10", "")] ?? [CHALLENGE];
    const reply = queue.length > 1 ? queue.shift() : queue[0];
    if (!reply || reply === "lost") return Promise.reject(new TypeError("Failed to fetch"));
    return Promise.resolve(Response.json(reply[1], { status: reply[0] }));
  });
}

const settle = () => new Promise((done) => setTimeout(done, 30));
let signups = 0;

beforeEach(() => {
  localStorage.clear();
  ended("");
  vi.clearAllMocks();
  vi.stubGlobal("PublicKeyCredential", device);
  const ask = () => Promise.resolve({ id: "AA", rawId: new ArrayBuffer(1), response: {} });
  Object.defineProperty(navigator, "credentials", { value: { create: ask, get: ask }, configurable: true });
});

afterEach(() => void vi.unstubAllGlobals());

const FLOWS: [string, (reply: Reply) => Record<string, Reply[]>, () => Promise<unknown>][] = [
  ["sign-up", (reply) => ({ [SIGNUP]: [reply] }), () => registerWithPasskey(`dan${(signups += 1)}`, {})],
  ["addition", (reply) => ({ [PASSKEYS]: [CHALLENGE, reply] }), () => addPasskey("Key", "password")],
  ["login", (reply) => ({ [LOGIN]: [reply] }), logInWithPasskey],
  ["proof", (reply) => ({ "/users/@me/proofs/passkey": [reply] }), proveWithPasskey],
];

const OUTCOMES: [string, Reply, Reply, boolean][] = [
  ["a refusal of an obsolete passkey", REJECTED, [200, { obsolete: true }], true],
  ["a refusal of a passkey that may work", REJECTED, [200, { obsolete: false }], false],
  ["a refusal and a failed check", REJECTED, [500, {}], false],
  ["a lost response", "lost", [200, { obsolete: true }], false],
  ["a server error", [500, { code: 1 }], [200, { obsolete: true }], false],
  ["a rate limit", LIMITED, [200, { obsolete: true }], false],
];

for (const [flow, paths, run] of FLOWS) {
  test.each(OUTCOMES)(`${flow}: %s`, async (_, reply, status, isDeleted) => {
    serve({ ...paths(reply), [CHECK]: [status] });
    await expect(run()).rejects.toThrow();
    await settle();
    expect(device.signalUnknownCredential.mock.calls).toEqual(
      isDeleted ? [[{ rpId: location.hostname, credentialId: "AA" }]] : [],
    );
  });
}

test.each([true, false])("a sign-up whose response was lost keeps its passkey until a login fails: %s", async (fails) => {
  const name = `lost${fails}`;
  const statuses: Reply[] = [
    [200, { obsolete: !fails }],
    [200, { obsolete: true }],
  ];
  serve({ [SIGNUP]: ["lost", REJECTED], [LOGIN]: [fails ? REJECTED : [200, { ticket: "second" }]], [CHECK]: statuses });
  await expect(registerWithPasskey(name, {})).rejects.toThrow();
  await registerWithPasskey(name, {}).catch(() => {});
  await settle();
  expect(device.signalUnknownCredential).toHaveBeenCalledTimes(fails ? 1 : 0);
});

test("a deletion sends the list and the names", async () => {
  serve({});
  await deletePasskey("1", "password");
  await settle();
  const user = { rpId: location.hostname, userId: "MQ" };
  expect(device.signalAllAcceptedCredentials.mock.calls).toEqual([[{ ...user, allAcceptedCredentialIds: ["AA"] }]]);
  expect(device.signalCurrentUserDetails.mock.calls).toEqual([[{ ...user, name: "dan", displayName: "Dan" }]]);
});

test.each<[string, Reply]>([
  ["fails to load", [404, {}]],
  ["comes from unconfirmed data", [200, { ...ACCOUNT, credential_ids: null }]],
  ["is for another origin", [200, { ...ACCOUNT, origin: "https://chat.example.org" }]],
])("a list that %s deletes nothing", async (_, reply) => {
  serve({ [LIST]: [reply] });
  await syncPasskeys();
  expect(device.signalAllAcceptedCredentials).not.toHaveBeenCalled();
});

test("a list that overlaps an addition deletes nothing", async () => {
  serve({});
  await whileAdding(syncPasskeys);
  await Promise.all([syncPasskeys(), whileAdding(() => Promise.resolve())]);
  expect(device.signalAllAcceptedCredentials).not.toHaveBeenCalled();
  await syncPasskeys();
  expect(device.signalAllAcceptedCredentials).toHaveBeenCalledOnce();
});

test("a login and a new name update the device, and other changes don't", async () => {
  serve({});
  const dispose = createRoot((dispose) => {
    watchAccount();
    return dispose;
  });
  logIn();
  await vi.waitFor(() => expect(device.signalAllAcceptedCredentials).toHaveBeenCalled());
  await settle();
  vi.clearAllMocks();
  apply("USER_UPDATE", { ...me(), avatar: "new" });
  apply("USER_UPDATE", { ...me(), global_name: "Another name" });
  await settle();
  dispose();
  expect(device.signalCurrentUserDetails).toHaveBeenCalledOnce();
});
