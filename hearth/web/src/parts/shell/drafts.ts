// Unsaved text of settings forms. It stays while the person looks at another page, until it is saved.
import { createEffect, createRoot } from "solid-js";
import { createStore, produce } from "solid-js/store";
import { carried } from "../../store/shell/carried.ts";
import { session, token } from "../../store/users/session.ts";

const [drafts, setDrafts] = createStore<Record<string, string>>(carried("forms", (): Record<string, string> => ({ ...drafts })) ?? {});

/** A form field with a draft. */
export interface Draft {
  /** Return the typed text, or the saved one if nothing was typed. */
  (): string;
  set(text: string): void;
  /** Return whether the typed text differs from the saved one. */
  changed(): boolean;
  /** Forget the typed text, after it was saved. */
  clear(): void;
}

/** Return a field whose draft has a key of its own, such as "account.bio". */
export function draftOf(key: string, saved: () => string): Draft {
  const clear = () => setDrafts(produce((all) => void delete all[key]));
  const value = () => drafts[key] ?? saved();
  return Object.assign(value, {
    set: (text: string) => (text === saved() ? clear() : setDrafts(key, text)),
    changed: () => value() !== saved(),
    clear,
  });
}

/** Keys that hold the state of a dialog, a choice or a forum's search, which nobody would miss. */
const VIEW_STATE = /^(security|devices|export|formerGuild)\.|^account\.(disable|deletion)|\.(library|title|search)$/;

/** Return whether any form has unsaved text. */
export const hasFormDrafts = (): boolean => Object.keys(drafts).some((key) => !VIEW_STATE.test(key));

// The next person who logs in must not see them. A page starts logged out, until it has read its token.
createRoot(() => {
  createEffect(() => {
    if (session.phase === "out" && !token()) setDrafts(produce((all) => Object.keys(all).forEach((key) => delete all[key])));
  });
});
