// This device's DM key and contacts, and which conversations are encrypted. No cryptography loads with this file.
import { createSignal } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import type { Id, Message } from "../../core/api/types.ts";
import { dropMember, NO_KEYS } from "../../core/e2ee/contacts.ts";
import type { KeyState, KeyStatus, KeyStore, Review } from "../../core/e2ee/types.ts";
import type { Reducers } from "../events.ts";
import { channels } from "../guilds/channels.ts";
import { keep, read, watchOtherTabs } from "../shell/kept.ts";
import { myId } from "../users/session.ts";

/** The start of the stored name of each account's `KeyState`. */
export const KEY_STATES = "dmKeys.";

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
      if (user !== myId()) throw new Error("The session has ended.");
      if (JSON.stringify(state) === JSON.stringify(this.read())) return;
      if (!keep(KEY_STATES + user, state)) throw new Error("This browser can't store the DM key.");
      setRevision((count) => count + 1);
    },
  };
}

let cached = { user: "", revision: -1, state: NO_KEYS };

export function keyState(): KeyState {
  if (cached.user !== myId() || cached.revision !== revision()) {
    cached = { user: myId(), revision: revision(), state: keyStoreOf(myId()).read() };
  }
  return cached.state;
}

/** The result of the last sync, or null before the first. */
export const [keyStatus, setKeyStatus] = createSignal<KeyStatus | null>(null);

const [reviews, setReviews] = createStore<Record<Id, Review | undefined>>({});
export { reviews };

export function noteReview(channelId: Id, review: Review): void {
  setReviews(channelId, reconcile(structuredClone(review), { key: null }));
}

/** Return whether a conversation is encrypted. Once this device knows that, the server can't take it back. */
export function isEncrypted(channelId: Id): boolean {
  return Boolean(channels[channelId]?.roster) || channelId in keyState().contacts.conversations;
}

/** Return whether the server can read a message. Only then may its text cause a request, such as for a link's card. */
export const isPlain = (message: Message): boolean => !message.sealed && !isEncrypted(message.channel_id);

export const reducers: Reducers = {
  CHANNEL_RECIPIENT_REMOVE(d: { channel_id: Id; user: { id: Id } }) {
    if (!isEncrypted(d.channel_id)) return;
    const store = keyStoreOf(myId());
    const state = store.read();
    store.write({ ...state, contacts: dropMember(state.contacts, d.channel_id, d.user.id) });
  },
};
