// @vitest-environment happy-dom
// A DM key leaves a device only by its owner's tap, and never serves another account.
import { beforeEach, expect, test, vi } from "vitest";
import { ann, bob, ready } from "../../../tests/support/session.ts";
import { NO_KEYS } from "../../core/e2ee/contacts.ts";
import { lockTransfer } from "../../core/e2ee/transfer.ts";
import { resyncClock, sampleClock, serverNow } from "../../core/time/serverClock.ts";
import { askToLogOut } from "../../parts/users/askToLogOut.ts";
import { dropQuestion, question } from "../../parts/shell/dialogs.ts";
import { hasKeys, KEY_TRANSFER, keyState, keyStatus, keyStoreOf, keySyncCause, setKeyStatus } from "../../store/e2ee/keys.ts";
import { apply } from "../../store/index.ts";
import { keep, KEY_STATES, read } from "../../store/shell/kept.ts";
import { session } from "../../store/users/session.ts";
import { deleteAccount, disableAccount } from "../users/ownData.ts";
import { enter, logOut, lost } from "../users/session.ts";
import { myAccount, syncKeys } from "./session.ts";

vi.mock("../../gateway/socket.ts", () => ({
  Connection: class {
    stop() {}
    hurry() {}
  },
}));
vi.mock("../notifications/readMarks.ts", () => ({ flushMarks: async () => {}, resetMarks() {} }));

const annsKeys = { ...NO_KEYS, dmKey: "ANN", isSaved: true };
const storedKeys = () => [ann, bob].map(({ id }) => keyStoreOf(id).read().dmKey);
let respond: (url: string) => Promise<object> | object;

function logIn(user: typeof ann): void {
  enter({ token: `${btoa(user.id)}.token` });
  apply("READY", { ...ready(), user });
}

async function loseSession(): Promise<void> {
  await lost();
  await vi.waitFor(() => expect(read("refused", null)).toBeNull());
}

beforeEach(async () => {
  respond = () => ({});
  vi.stubGlobal("fetch", async (url: string) => Response.json(await respond(url)));
  await logOut(true);
  localStorage.clear();
  dropQuestion();
  logIn(ann);
  keyStoreOf(ann.id).write(annsKeys);
  keep(KEY_STATES + bob.id, { ...NO_KEYS, dmKey: "BOB" });
});

test("a logout erases only that account's key", async () => {
  await logOut();
  expect(storedKeys()).toEqual([null, "BOB"]);
  logIn(ann);
  expect(keyState().dmKey).toBeNull();
});

test("a logout asks first only if the key isn't saved", async () => {
  keyStoreOf(ann.id).write({ ...annsKeys, isSaved: false });
  askToLogOut();
  expect([session.phase, question()?.title]).toEqual(["in", "Save your DM key before you log out"]);
  keyStoreOf(ann.id).write(annsKeys);
  askToLogOut();
  expect(session.phase).toBe("out");
});

test.each(["outdated", "unpublished"] as const)("a logout asks about a saved key that is %s", (status) => {
  setKeyStatus(status);
  askToLogOut();
  expect([session.phase, question()?.title]).toEqual(["in", "Save your DM key before you log out"]);
});

test.each([
  [{ ended: false, reason: null }, "ANN"],
  [{ ended: true, reason: "other" }, "ANN"],
  [{ ended: true, reason: "device_logout" }, null],
])("a session that has ended with %o leaves the key %s", async (answer, expected) => {
  respond = () => answer;
  await loseSession();
  expect(storedKeys()).toEqual([expected, "BOB"]);
});

test("the end of an earlier session doesn't erase the key of a new one", async () => {
  respond = () => {
    logIn(ann);
    return { ended: true, reason: "device_logout" };
  };
  await loseSession();
  expect(storedKeys()).toEqual(["ANN", "BOB"]);
});

test("disabling the account spares the key", async () => {
  await disableAccount("password");
  expect(storedKeys()).toEqual(["ANN", "BOB"]);
});

test("deleting the account erases the key, even if the gateway closes first", async () => {
  respond = async (url) => {
    if (url.endsWith("/delete")) await lost();
    return {};
  };
  await deleteAccount("password");
  expect(storedKeys()).toEqual([null, "BOB"]);
});

test("another account gets nothing of a spared key", async () => {
  keep(KEY_STATES + bob.id, null);
  setKeyStatus("ready");
  await loseSession();
  logIn(bob);
  expect([keyState().dmKey, keyStatus(), hasKeys(), keySyncCause()]).toEqual([null, null, false, false]);
  expect(() => keyStoreOf(ann.id).write(NO_KEYS)).toThrow();
});

test("a change of the account's keys calls for a sync", () => {
  const before = keySyncCause();
  apply("DM_KEYS_UPDATE", { card: "hash" });
  expect(keySyncCause()).not.toBe(before);
  expect(session.me?.dm_card).toBe("hash");
});

test.each([
  ["its account", ann.id, "RIGHT", "SENT"],
  ["no other account", bob.id, "RIGHT", null],
  ["nobody with a wrong passphrase", ann.id, "WRONG", null],
])("a transfer reaches %s", async (_, user, passphrase, expected) => {
  keyStoreOf(ann.id).write(NO_KEYS);
  keep(KEY_TRANSFER, { user, passphrase, data: await lockTransfer({ ...annsKeys, dmKey: "SENT" }, "RIGHT") });
  respond = () => ({ cards: [], files: [] });
  await syncKeys();
  expect(keyState().dmKey).toBe(expected);
});

test("a slow sync doesn't replace the status of a later one", async () => {
  keyStoreOf(ann.id).write(NO_KEYS);
  const slow = Promise.withResolvers<object>();
  const asked = vi.fn(() => slow.promise);
  respond = asked;
  const first = syncKeys();
  await vi.waitFor(() => expect(asked).toHaveBeenCalled());
  respond = () => ({ cards: [{ user: ann.id, key: "key", recipient: "recipient" }], files: [] });
  await syncKeys();
  slow.resolve({ cards: [], files: [] });
  expect([await first, keyStatus()]).toEqual(["none", "locked"]);
});

test("the server's clock can't put off the retirement of a key", () => {
  const dayMs = 86_400_000;
  resyncClock();
  sampleClock(Date.now() + 365 * dayMs, 0);
  expect(serverNow()).toBeGreaterThan(Date.now() + 300 * dayMs);
  expect(myAccount().now()).toBeLessThanOrEqual(Date.now() + dayMs);
});
