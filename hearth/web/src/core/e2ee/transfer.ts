// The keys that a logged-in device hands to a new one, through the server.
import { NO_CONTACTS } from "./contacts.ts";
import { lockText, unlockText } from "./envelope.ts";
import type { KeyState } from "./types.ts";

/** The passphrase has only 80 random bits. */
const WORK_FACTOR = 15;

export function lockTransfer({ dmKey, isSaved, identities }: KeyState, passphrase: string): Promise<string> {
  // Contacts can be too large, and the new device gets them with its first sync.
  const state: KeyState = { dmKey, isSaved, identities, contacts: NO_CONTACTS };
  return lockText(JSON.stringify(state), passphrase, WORK_FACTOR);
}

export async function unlockTransfer(data: string, passphrase: string): Promise<KeyState | null> {
  const text = await unlockText(data, passphrase);
  return text === null ? null : (JSON.parse(text) as KeyState);
}
