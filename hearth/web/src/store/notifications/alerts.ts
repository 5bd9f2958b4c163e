// The user's notification preferences and keywords.
import { batch, createSignal } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import type { QuietHours } from "../../core/notifications/quiet.ts";
import { hasKeyword, keywordTexts } from "../../core/notifications/keywords.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { myId } from "../users/session.ts";

export type Digest = "hourly" | "daily" | "never";

/** The person's notification preferences, the same on all devices. */
export interface Preferences {
  keywords: string[];
  /** Seconds until a person is notified of messages that don't mention them. */
  delay_s: number;
  quiet_hours: QuietHours[];
  time_zone: string;
  /** Whether `time_zone` follows the device in use. */
  automatic_time_zone: boolean;
  /** People who notify during quiet hours too. */
  allowed_user_ids: Id[];
  /** Whether notifications have the text of the message. */
  show_text: boolean;
  mail: Digest;
}

const STANDARD: Preferences = {
  keywords: [], delay_s: 60, quiet_hours: [], time_zone: "UTC", automatic_time_zone: true, allowed_user_ids: [], show_text: true, mail: "hourly",
};

const [preferences, setPreferences] = createStore<Preferences>({ ...STANDARD });
export { preferences };

const [changes, setChanges] = createSignal(0);
/** Return how often the preferences were set. */
export const preferenceChanges = changes;

const [owner, setOwner] = createSignal<Id | null>(null);
/** Return whether the current user's preferences have loaded. Until then, nothing may be decided or saved from them. */
export const hasPreferences = (): boolean => owner() === myId();

export function notePreferences(next: Preferences): void {
  batch(() => {
    setPreferences(reconcile(next));
    setOwner(myId());
    setChanges((count) => count + 1);
  });
}

/** Return whether a message is plain, a reply or a command's response, as opposed to a system message. */
export const isUserMessage = (message: Message): boolean => [0, 19, 20, 23].includes(message.type) && !message.moved;

/** Return whether a user or bot wrote one of the person's keywords. */
export function hasOwnKeyword(message: Message): boolean {
  return hasPreferences() && preferences.keywords.length > 0 && isUserMessage(message) && keywordTexts(message).some((text) => hasKeyword(text, preferences.keywords));
}
