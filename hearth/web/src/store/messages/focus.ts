// The focus that the server has confirmed. `actions/messages/focus.ts` keeps it current.
import { createSignal } from "solid-js";
import type { Id } from "../../core/api/types.ts";

/** Above this size, a guild sends presences only to subscribers, and the page sets a focus. */
export const LARGE_GUILD_MEMBERS = 250;

/** The viewed channels of each filtered guild. Other guilds send every event. */
export type Viewed = Record<Id, { channels: Id[] }>;

export const [confirmedFocus, setConfirmedFocus] = createSignal<Viewed>({});

/** Whether the page has been hidden for so long that it no longer follows what it shows. */
export const [isDormant, setDormant] = createSignal(false);

/** The channels whose newest message a list shows. */
export const [previewed, setPreviewed] = createSignal<Id[]>([]);
