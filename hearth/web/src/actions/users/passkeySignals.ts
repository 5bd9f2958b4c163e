// Keeps the device's passkeys in agreement with the server, through WebAuthn's signal methods.
// A signal can delete a key for good, so the server decides, and any failure leaves the device alone.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { PasskeySignalsObject, PasskeyStatusObject } from "../../core/api/schema.ts";
import { passkeyDomain, passkeysWork } from "../../core/users/passkeys.ts";

type Signal = "signalUnknownCredential" | "signalAllAcceptedCredentials" | "signalCurrentUserDetails";

const supports = (name: Signal): boolean => "PublicKeyCredential" in window && name in PublicKeyCredential;

/** Send a signal without waiting, because some versions of Safari never resolve its promise. */
function signal(name: Signal, options: object): void {
  const methods = PublicKeyCredential as unknown as Partial<Record<Signal, (options: object) => Promise<void>>>;
  methods[name]?.(options).catch(() => {});
}

/** Return whether an error says that the server has turned a request down, and not just put it off. */
export function isDefiniteRefusal(error: unknown): error is Refusal {
  return error instanceof Refusal && !error.passing && error.status !== 429;
}

/** Remove the passkey of a rejected request from the device, if the server says that it can never work. */
export async function discardIfObsolete(credential: string): Promise<void> {
  if (!supports("signalUnknownCredential")) return;
  try {
    const { obsolete } = await request<PasskeyStatusObject>("POST", "/auth/passwordless/check", { body: { credential } });
    if (obsolete)
      signal("signalUnknownCredential", {
        rpId: passkeyDomain(),
        credentialId: (JSON.parse(credential) as { rawId: string }).rawId,
      });
  } catch {
    // The next use of the passkey asks again.
  }
}

let startedAdditions = 0;
let finishedAdditions = 0;

/** Run `add`, during which the device has a passkey that the server's list lacks. */
export async function whileAdding(add: () => Promise<unknown>): Promise<void> {
  startedAdditions += 1;
  try {
    await add();
  } finally {
    finishedAdditions += 1;
  }
}

/** Give the device the user's current names and list of passkeys. It drops the user's other passkeys. Never throws. */
export async function syncPasskeys(): Promise<void> {
  if (!supports("signalAllAcceptedCredentials") && !supports("signalCurrentUserDetails")) return;
  const listedAdditions = finishedAdditions;
  try {
    const account = await request<PasskeySignalsObject>("GET", "/users/@me/passkey-signals");
    if (!passkeysWork(account.origin)) return;
    const user = { rpId: passkeyDomain(), userId: account.user_handle };
    if (account.credential_ids && startedAdditions === listedAdditions) {
      signal("signalAllAcceptedCredentials", { ...user, allAcceptedCredentialIds: account.credential_ids });
    }
    signal("signalCurrentUserDetails", { ...user, name: account.name, displayName: account.display_name });
  } catch {
    // The next login tries again.
  }
}
