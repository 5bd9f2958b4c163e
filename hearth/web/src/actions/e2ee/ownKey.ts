// The person's own DM key, for screens. The cryptography loads with the first call.
import { Refusal } from "../../core/api/refusal.ts";
import type { Account } from "../../core/e2ee/account.ts";
import { dmKeys as text } from "../../i18n/dmKeys.ts";
import { keyState, keyStoreOf } from "../../store/e2ee/keys.ts";
import { myId } from "../../store/users/session.ts";
import { type Passkey, waysIn } from "../../store/users/waysIn.ts";
import { loadWaysIn } from "../users/signIn.ts";
import { passkeysWork } from "../../core/users/passkeys.ts";

const loadSession = () => import("./session.ts");
const loadDmKey = () => import("../../core/e2ee/dmKey.ts");
const loadPasskeyCopy = () => import("../../core/e2ee/passkeyCopy.ts");

/** Change the account's keys, and then their status. A request that seems to fail may have changed it too. */
async function change(work: (account: Account) => Promise<unknown>): Promise<void> {
  const { myAccount, syncKeys } = await loadSession();
  try {
    await work(myAccount());
  } finally {
    // The background sync tries again.
    await syncKeys().catch(() => {});
  }
}

/** Make a new DM key, unless another card than `replaces` has become the current one. */
export const createKey = (replaces: string | null, password: string): Promise<void> =>
  change((account) => account.createKey(replaces, password));

export const republishKey = (password: string): Promise<void> => change((account) => account.republish(password));

/** Replace whichever key the account has, because an intruder may know it or have made it. */
export function replaceAnyKey(password: string): Promise<void> {
  return change(async (account) => {
    const status = await account.sync();
    if (status !== "none") await account.createKey(account.currentCard, password);
  });
}

export function enterKey(typed: string): Promise<void> {
  return change(async (account) => {
    const result = await account.unlock(typed);
    if (result !== "accepted") throw new Refusal(400, 0, text.unlock[result]);
  });
}

/** Note that the person has a copy of this device's key, if that is what they typed. */
export async function confirmSaved(typed: string): Promise<boolean> {
  const dmKey = (await loadDmKey()).parseDmKey(typed);
  if (!dmKey || dmKey !== keyState().dmKey) return false;
  keyStoreOf(myId()).write({ ...keyState(), isSaved: true });
  return true;
}

export async function ownSafetyCode(dmKey: string): Promise<string> {
  const { deriveKeys, safetyCode } = await loadDmKey();
  return safetyCode((await deriveKeys(myId(), dmKey)).card);
}

/** Return the passkeys that work on this page, each with its copy of the current key if it has one. */
export async function listPasskeyCopies(): Promise<{ passkey: Passkey; copy?: string }[]> {
  const [{ myAccount }] = await Promise.all([loadSession(), loadWaysIn()]);
  const account = myAccount();
  const passkeys = passkeysWork(waysIn()?.passkeyOrigin) ? (waysIn()?.passkeys ?? []) : [];
  const files = account.stored.files.filter((file) => file.card === account.currentCard);
  return passkeys
    .filter((passkey) => passkey.usable)
    .map((passkey) => ({ passkey, copy: files.find((file) => file.name === `passkey-${passkey.id}`)?.data }));
}

/** Browsers don't tell why a passkey didn't answer. */
function explainPasskey(): never {
  throw new Refusal(400, 0, text.passkey.failed);
}

export async function storeInPasskey(passkey: Passkey): Promise<void> {
  const { lockWithPasskey } = await loadPasskeyCopy();
  const copy = await lockWithPasskey(keyState().dmKey ?? "", passkey.cred_id).catch(explainPasskey);
  await change((account) => account.saveFile(`passkey-${passkey.id}`, copy));
}

export async function unlockByPasskey(passkey: Passkey, copy: string): Promise<void> {
  const { unlockWithPasskey } = await loadPasskeyCopy();
  await enterKey(await unlockWithPasskey(copy, passkey.cred_id).catch(explainPasskey));
}
