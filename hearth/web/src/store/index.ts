// Passes each event to the stores that handle it, in one step.
import { batch } from "solid-js";
import { type Message, MessageFlag } from "../core/types.ts";
import * as audit from "./audit.ts";
import * as channels from "./channels.ts";
import * as ephemeral from "./ephemeral.ts";
import type { Reducers } from "./events.ts";
import * as guilds from "./guilds.ts";
import * as lists from "./lists.ts";
import * as messages from "./messages.ts";
import * as notes from "./notes.ts";
import * as notify from "./notify.ts";
import * as outbox from "./outbox.ts";
import * as planned from "./planned.ts";
import * as reads from "./reads.ts";
import * as relationships from "./relationships.ts";
import * as retention from "./retention/rules.ts";
import * as search from "./search.ts";
import * as serverAlerts from "./serverAlerts.ts";
import * as session from "./session.ts";
import * as settings from "./settings.ts";
import * as slow from "./slow.ts";
import * as typing from "./typing.ts";
import * as unknown from "./unknown.ts";
import * as users from "./users.ts";
import * as voice from "./voice.ts";

/** The stores in the order of their handlers: stores that others read come first. */
const STORES: { reducers: Reducers }[] = [
  session, users, settings, guilds, channels, notify, relationships, notes, messages, reads, typing, outbox, slow, lists, search,
  audit, planned, voice, serverAlerts, retention, ephemeral, unknown,
];

/** Add a store that is loaded later. Its handlers run after all others. */
export function addStore(store: { reducers: Reducers }): void {
  STORES.push(store);
}

/** Apply an event, or a reply with the same content. */
export function apply(name: string, d: unknown): void {
  // Unread marks, alerts and the history must not take note of an ephemeral message.
  const kind = name === "MESSAGE_CREATE" && (d as Message).flags & MessageFlag.EPHEMERAL ? "EPHEMERAL_MESSAGE_CREATE" : name;
  batch(() => {
    for (const store of STORES) store.reducers[kind]?.(d);
  });
}
