// @vitest-environment happy-dom
// The screens of the DM key offer only what its state allows.
import { cleanup, fireEvent, render, screen } from "@solidjs/testing-library";
import { afterEach, expect, test, vi } from "vitest";
import { Refusal } from "../src/core/api/refusal.ts";
import { NO_KEYS } from "../src/core/e2ee/contacts.ts";
import type { KeyState, KeyStatus } from "../src/core/e2ee/types.ts";
import KeyBanner from "../src/parts/e2ee/KeyBanner.tsx";
import { SetUpDialog } from "../src/parts/e2ee/SetUp.tsx";
import { closeKeyDialog, keyDialog } from "../src/parts/e2ee/keyDialog.ts";
import { securing } from "../src/parts/users/securing.ts";
import { keyStoreOf, setKeyStatus } from "../src/store/e2ee/keys.ts";
import { apply } from "../src/store/index.ts";
import { DmKey } from "../src/views/users/DmKey.tsx";
import { SecureAccount } from "../src/views/users/security/SecureAccount.tsx";
import { ann, ready } from "./support/session.ts";

vi.mock("../src/actions/e2ee/ownKey.ts", () => ({
  listPasskeyCopies: async () => [{ passkey: { name: "Laptop" } }],
  ownSafetyCode: async () => "12345",
  replaceAnyKey: () => Promise.reject(new Error("offline")),
}));
const secureAccount = vi.hoisted(() => vi.fn<() => Promise<object>>(async () => ({})));
vi.mock("../src/actions/users/security.ts", () => ({ secureAccount }));
vi.mock("../src/actions/users/signIn.ts", () => ({ loadWaysIn: async () => {} }));

afterEach(cleanup);

function logIn(card: string | undefined, status: KeyStatus | null, state: Partial<KeyState>): void {
  apply("READY", { ...ready(), user: { ...ann, dm_card: card } });
  keyStoreOf(ann.id).write({ ...NO_KEYS, ...state });
  setKeyStatus(status);
}

const buttons = () => [...document.querySelectorAll("button")].map((button) => button.textContent).filter(Boolean);

test.each([
  ["no key", undefined, null, {}, ["Show password", "Cancel", "Set up"]],
  ["a refused setup", undefined, "none", { pendingKey: "KEY" }, ["Show password", "Cancel", "Set up"]],
  ["an outage", "card", null, {}, []],
  ["a locked key", "card", "locked", {}, ["Lost your key?"]],
  ["a replaced key", "card", "outdated", { dmKey: "KEY" }, ["This wasn't me", "Lost your key?"]],
  ["a restore", undefined, "unpublished", { dmKey: "KEY" }, ["Restore"]],
  ["an unsaved key", "card", "ready", { dmKey: "KEY" }, ["Copy key", "Download"]],
] as const)("the setup offers the next step after %s", (_, card, status, state, expected) => {
  logIn(card, status, state);
  const onDone = vi.fn();
  render(() => <SetUpDialog onDone={onDone} onClose={() => {}} />);
  expect(buttons()).toEqual(expected);
  expect(onDone).not.toHaveBeenCalled();
});

test.each([false, true])("a passkey can hold a copy only of a saved key: %s", async (isSaved) => {
  logIn("card", "ready", { dmKey: "KEY", isSaved });
  render(() => <DmKey />);
  await screen.findByText(/12345/);
  expect(buttons().includes("Store in passkey “Laptop”")).toBe(isSaved);
});

function submitPasswords(): void {
  fireEvent.input(screen.getByLabelText("Current password"), { target: { value: "old password" } });
  fireEvent.input(screen.getByLabelText("New password"), { target: { value: "new password" } });
  fireEvent.submit(screen.getByLabelText("New password").closest("form") as HTMLFormElement);
}

test.each([
  ["ready", "KEY", false, "replace"],
  ["locked", null, true, "startOver"],
] as const)(
  "Secure my account says whether messages stay locked, also after a failure: %s",
  async (status, dmKey, warns, next) => {
    logIn("card", status, { dmKey });
    securing.set("open");
    render(() => <SecureAccount />);
    expect(screen.queryByText(/stay locked unless/) !== null).toBe(warns);
    submitPasswords();
    await vi.waitFor(() => expect(keyDialog()).toBe(next));
  },
);

test.each([
  ["a lost response", 0, true],
  ["a wrong password", 400, false],
])("after %s, a banner asks to replace the key: %i, %s", async (_, status, asks) => {
  logIn("card", "ready", { dmKey: "KEY", isSaved: true });
  secureAccount.mockRejectedValueOnce(new Refusal(status, 0, "It failed."));
  securing.set("open");
  render(() => <SecureAccount />);
  submitPasswords();
  await screen.findByText("It failed.");
  cleanup();

  render(() => <KeyBanner />);
  expect(screen.queryByText(/an intruder may know it/) !== null).toBe(asks);
  closeKeyDialog();
  screen.queryByText("Replace key")?.click();
  expect(keyDialog()).toBe(asks ? "replace" : "");
  apply("READY", { ...ready(), user: { ...ann, dm_card: "new card" } });
  expect(screen.queryByText(/an intruder may know it/)).toBeNull();
});
