// Passes each event to the stores that handle it, in one step.
import { batch } from "solid-js";
import { type Message, MessageFlag } from "../core/api/types.ts";
import * as audit from "./moderation/audit.ts";
import * as channels from "./guilds/channels.ts";
import * as characters from "./messages/characters.ts";
import * as dmKeys from "./e2ee/keys.ts";
import * as ephemeral from "./messages/ephemeral.ts";
import type { Reducers } from "./events.ts";
import * as game from "./users/game.ts";
import * as guilds from "./guilds/guilds.ts";
import * as lists from "./guilds/lists.ts";
import * as messages from "./messages/messages.ts";
import * as notes from "./users/notes.ts";
import * as notify from "./notifications/notify.ts";
import * as outbox from "./messages/outbox.ts";
import * as planned from "./community/planned.ts";
import * as reads from "./notifications/reads.ts";
import * as relationships from "./users/relationships.ts";
import * as retention from "./moderation/retention/rules.ts";
import * as search from "./messages/search.ts";
import * as securityAlerts from "./users/securityAlerts.ts";
import * as serverAlerts from "./console/serverAlerts.ts";
import * as session from "./users/session.ts";
import * as settings from "./users/settings.ts";
import * as slow from "./messages/slow.ts";
import * as typing from "./messages/typing.ts";
import * as unknown from "./guilds/unknown.ts";
import * as users from "./users/users.ts";
import * as voice from "./voice/voice.ts";
import * as serverConfig from "./shell/serverConfig.ts";

/** The stores in the order of their handlers: stores that others read come first. */
const STORES: { reducers: Reducers }[] = [
  session, users, settings, guilds, channels, notify, relationships, notes, messages, reads, typing, outbox, slow, lists, search,
  audit, planned, voice, serverAlerts, securityAlerts, serverConfig, retention, ephemeral, game, characters, dmKeys, unknown,
];

/** Add a store that is loaded later. Its handlers run after all others. */
export function addStore(store: { reducers: Reducers }): void {
  STORES.push(store);
}

type Listener = (name: string, d: unknown) => void;
const listeners = new Set<Listener>();

/** Pass each event to a part of the screen, after the stores. Return the function that ends this. */
export function listen(listener: Listener): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Apply an event, or a reply with the same content. */
export function apply(name: string, d: unknown): void {
  // Unread marks, alerts and the history must not take note of an ephemeral message.
  const kind = name === "MESSAGE_CREATE" && (d as Message).flags & MessageFlag.EPHEMERAL ? "EPHEMERAL_MESSAGE_CREATE" : name;
  batch(() => {
    for (const store of STORES) store.reducers[kind]?.(d);
    for (const listener of listeners) listener(kind, d);
  });
}
