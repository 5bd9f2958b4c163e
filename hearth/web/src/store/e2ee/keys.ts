// This device's DM key and contacts, and which conversations are encrypted. No cryptography loads with this file.
import { createSignal } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import type { Id, Message } from "../../core/api/types.ts";
import { dropMember, NO_KEYS } from "../../core/e2ee/contacts.ts";
import type { KeyState, KeyStatus, KeyStore, Review } from "../../core/e2ee/types.ts";
import { refusals } from "../../i18n/refusals.ts";
import type { Reducers } from "../events.ts";
import { channels } from "../guilds/channels.ts";
import { keep, KEY_STATES, read, watchOtherTabs } from "../shell/kept.ts";
import { myId, session } from "../users/session.ts";

const [revision, setRevision] = createSignal(0);
watchOtherTabs(
  () => KEY_STATES,
  () => setRevision((count) => count + 1),
);

/** Return an account's storage. It reads every time, because other tabs write too. */
export function keyStoreOf(user: Id): KeyStore {
  return {
    read: () => read(KEY_STATES + user, NO_KEYS),
    write(state) {
      // Work that outlasts a logout must not bring the key back.
      if (user !== myId()) throw new Error("the session has ended");
      if (JSON.stringify(state) === JSON.stringify(this.read())) return;
      // Browsers evict ordinary storage, and this may be the only copy.
      if (state.dmKey !== this.read().dmKey) navigator.storage?.persist?.().catch(() => {});
      if (!keep(KEY_STATES + user, state)) throw new Error(refusals.keyNotStored);
      setRevision((count) => count + 1);
    },
  };
}

/** Remove an account's keys from this device. Only its owner's tap may lead here. */
export function eraseKeys(user: Id): void {
  keep(KEY_STATES + user, null);
  setRevision((count) => count + 1);
}

let cached = { user: "", revision: -1, state: NO_KEYS };

export function keyState(): KeyState {
  if (cached.user !== myId() || cached.revision !== revision()) {
    cached = { user: myId(), revision: revision(), state: keyStoreOf(myId()).read() };
  }
  return cached.state;
}

/** Set `exposedCard`, if the browser has room. A full storage must not keep anybody from securing their account. */
export function noteExposedCard(exposedCard: KeyState["exposedCard"]): void {
  keep(KEY_STATES + myId(), { ...keyState(), exposedCard });
  setRevision((count) => count + 1);
}

/** Return whether the account or this device has a key. Otherwise there is nothing to sync. */
export const hasKeys = (): boolean => Boolean(session.me?.dm_card || keyState().dmKey);

/** The result of this login's last sync, or null before the first. */
export const [keyStatus, setKeyStatus] = createSignal<KeyStatus | null>(null);

const [keyUpdates, setKeyUpdates] = createSignal(0);

/** Return a value that changes whenever the keys need a sync, which includes another tab unlocking them. */
export const keySyncCause = (): string | false => hasKeys() && `${session.sessionId} ${keyUpdates()} ${keyState().dmKey}`;

/** The stored name of a `KeyTransfer`, until the login that it came with has opened it. */
export const KEY_TRANSFER = "keyTransfer";

export interface KeyTransfer {
  user: Id;
  data: string;
  passphrase: string;
}

const [reviews, setReviews] = createStore<Record<Id, Review | undefined>>({});
export { reviews };

export function noteReview(channelId: Id, review: Review): void {
  setReviews(channelId, reconcile(structuredClone(review), { key: null }));
}

export const forgetReview = (channelId: Id): void => setReviews(channelId, undefined);

/** The conversations in which this page has met a ciphertext. A server could withhold their rosters from a new device. */
const [withCiphertext, setWithCiphertext] = createStore<Record<Id, true>>({});

export const noteCiphertext = (channelId: Id): void => setWithCiphertext({ [channelId]: true });

/** Return whether a conversation is encrypted. Once this device knows that, the server can't take it back. */
export function isEncrypted(channelId: Id): boolean {
  return Boolean(channels[channelId]?.roster || withCiphertext[channelId]) || channelId in keyState().contacts.conversations;
}

/** Return whether the server can read a message. Only then may its text cause a request, such as for a link's card. */
export const isPlain = (message: Message): boolean => !message.sealed && !isEncrypted(message.channel_id);

/** Drop what the page has learned during a login, because the next one may be another account's. */
export function resetKeyStatus(): void {
  setKeyStatus(null);
  setReviews(reconcile({}));
  setWithCiphertext(reconcile({}));
}

/** Record that a member is gone. Only another member's tap lets them in again. */
export function noteDeparture(channelId: Id, userId: Id): void {
  if (!isEncrypted(channelId)) return;
  const store = keyStoreOf(myId());
  const state = store.read();
  store.write({ ...state, contacts: dropMember(state.contacts, channelId, userId) });
}

export const reducers: Reducers = {
  DM_KEYS_UPDATE: () => setKeyUpdates((count) => count + 1),
  CHANNEL_RECIPIENT_REMOVE: (d: { channel_id: Id; user: { id: Id } }) => noteDeparture(d.channel_id, d.user.id),
};
