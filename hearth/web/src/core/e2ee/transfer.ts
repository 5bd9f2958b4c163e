// The keys that a logged-in device hands to a new one, through the server.
import { NO_CONTACTS } from "./contacts.ts";
import { lockText, unlockText } from "./envelope.ts";
import type { KeyState } from "./types.ts";

/** The passphrase has only 80 random bits. */
const WORK_FACTOR = 15;

/** The server accepts 64 KB. */
const MAX_CONTACTS_CHARS = 56_000;

export function lockTransfer({ dmKey, isSaved, identities, contacts }: KeyState, passphrase: string): Promise<string> {
  // The first sync brings contacts too, but the server could answer it with older ones.
  const fits = JSON.stringify(contacts).length <= MAX_CONTACTS_CHARS;
  const state: KeyState = { dmKey, isSaved, identities, contacts: fits ? contacts : NO_CONTACTS };
  return lockText(JSON.stringify(state), passphrase, WORK_FACTOR);
}

export async function unlockTransfer(data: string, passphrase: string): Promise<KeyState | null> {
  const text = await unlockText(data, passphrase, WORK_FACTOR);
  return text === null ? null : (JSON.parse(text) as KeyState);
}
