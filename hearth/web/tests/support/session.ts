// A logged-in session for tests: ann and bob in a guild and a group, and payloads about them.
import type { Channel, Message } from "../../src/core/api/types.ts";
import { channels } from "../../src/store/guilds/channels.ts";
import { apply } from "../../src/store/index.ts";
import { place } from "../../src/store/messages/messages.ts";

export const user = (id: string, username: string) => ({ id, username, global_name: null, avatar: null });
export const ann = user("1", "ann");
export const bob = user("2", "bob");
export const cat = user("3", "cat");

export const [GUILD, TEXT, VOICE, FORUM, THREAD, GROUP, ROLE] = ["10", "11", "12", "13", "14", "15", "16"] as const;
export const [OTHER_GUILD, OTHER_TEXT, NEW] = ["20", "21", "30"] as const;
/** Message IDs, oldest first. */
export const [M1, M2, M3] = ["1100000000000000001", "1100000000000000002", "1100000000000000003"] as const;

const VIEW_SEND_AND_READ = String((1 << 10) | (1 << 11) | (1 << 16));

export const role = (id: string, name: string) => ({ id, name, permissions: VIEW_SEND_AND_READ, position: 0, color: 0 });
export const member = (account: object, more = {}) => ({ guild_id: GUILD, user: account, roles: [], nick: null, ...more });
export const channel = (id: string, more = {}) => ({ id, guild_id: GUILD, type: 0, name: "general", permission_overwrites: [], ...more });
export const thread = (id: string, more = {}) => channel(id, { type: 11, parent_id: TEXT, message_count: 5, thread_metadata: { archived: false }, ...more });
export const guild = (id: string, more = {}) => ({
  id, name: "Den", owner_id: "9", joined_at: "2020-01-01T00:00:00Z", member_count: 2,
  roles: [role(id, "@everyone"), role(ROLE, "Crew")], members: [member(ann), member(bob, { roles: [ROLE] })], ...more,
});
export const message = (id: string, more = {}): Message => ({
  id, channel_id: TEXT, guild_id: GUILD, type: 0, author: { ...bob }, content: "hello", timestamp: "", edited_timestamp: null,
  mention_everyone: false, mentions: [], mention_roles: [], attachments: [], embeds: [], pinned: false, flags: 0, ...more,
});
export const ready = (more = {}) => ({
  user: ann,
  session_id: "first",
  private_channels: [{ id: GROUP, type: 3, recipients: [bob] }],
  guilds: [
    guild(GUILD, { channels: [channel(TEXT), channel(VOICE, { type: 2 }), channel(FORUM, { type: 15 })], threads: [thread(THREAD, { member: {} })] }),
    guild(OTHER_GUILD, { channels: [channel(OTHER_TEXT)] }),
  ],
  ...more,
});

/** Deliver an event. Stores take ownership of payloads, so they get a copy, as from the network. */
export const receive = (name: string, payload: object): void => apply(name, JSON.parse(JSON.stringify(payload)));

export const storedChannel = (id: string): Channel => channels[id] as Channel;

/** Load messages as the complete history of their channel. */
export function loadHistory(first: Message, ...rest: Message[]): void {
  place(first.channel_id, structuredClone([first, ...rest]), "newest", { atStart: true, atEnd: true });
}

/** Start ann's session after another user's, which empties the stores. */
export function logIn(): void {
  receive("READY", ready({ user: cat, guilds: [], private_channels: [] }));
  receive("READY", ready());
}
