// The first channels and roles of a community, and the one request that creates them all.
import { P, type Permission } from "./permissions.ts";
import { ChannelType } from "../api/types.ts";

/** Only moderators and administrators post in a "readOnly" channel, and only they see a "staff" channel. "questions" is a forum. */
export const CHANNEL_KINDS = ["text", "readOnly", "staff", "questions", "voice"] as const;
/** The strongest comes first. A "label" has a colour and no permissions. */
export const ROLE_KINDS = ["admin", "moderator", "label"] as const;

export interface Named<Kind> {
  name: string;
  kind: Kind;
}
export type StarterChannel = Named<(typeof CHANNEL_KINDS)[number]>;
export type StarterRole = Named<(typeof ROLE_KINDS)[number]>;

export interface Starter {
  channels: StarterChannel[];
  roles: StarterRole[];
}

const bits = (...names: Permission[]) => String(names.reduce((all, name) => all | P[name], 0n));

const POSTING = bits("SEND_MESSAGES", "CREATE_PUBLIC_THREADS", "CREATE_PRIVATE_THREADS");
const PERMISSIONS = {
  admin: bits("ADMINISTRATOR"),
  moderator: bits(
    "KICK_MEMBERS", "BAN_MEMBERS", "MODERATE_MEMBERS", "MANAGE_MESSAGES", "PIN_MESSAGES", "MANAGE_THREADS", "MANAGE_NICKNAMES",
    "MUTE_MEMBERS", "DEAFEN_MEMBERS", "MOVE_MEMBERS", "VIEW_AUDIT_LOG", "MENTION_EVERYONE", "CREATE_EVENTS", "MANAGE_EVENTS", "BYPASS_SLOWMODE",
  ),
  label: "0",
};
const COLOURS = { admin: [0xe0793b], moderator: [0x5fa8a0], label: [0x7f9cf5, 0xc58be0, 0xd4a72c, 0xe57a9a] };

/** The placeholders of @everyone and of the two categories. */
const [EVERYONE, TEXTS, VOICES] = ["0", "1", "2"];

/** Return the channels that have a name, with the name that the server will give them. */
export function channelsOf(starter: Starter): StarterChannel[] {
  const named = starter.channels.map(({ name, kind }) => ({ kind, name: kind === "voice" ? name.trim() : name.trim().toLowerCase().replace(/\s+/g, "-") }));
  return named.filter((one) => one.name);
}

/** Return the roles that have a name, with their colours. The strongest is first, so no role can remove a stronger one's members. */
export function rankedRoles(starter: Starter): (StarterRole & { color: number })[] {
  return ROLE_KINDS.flatMap((kind) =>
    starter.roles.filter((one) => one.kind === kind && one.name.trim()).map((one, at) => ({ kind, name: one.name.trim(), color: COLOURS[kind][at % COLOURS[kind].length] as number })),
  );
}

/** Return the channel in which newcomers arrive. A community can't be created without one. */
export function entranceOf(channels: StarterChannel[]): StarterChannel | undefined {
  return channels.find((one) => one.kind === "text") ?? channels.find((one) => one.kind === "readOnly");
}

/** Return the channels and roles of the request that creates a community. A help forum gets the `tags`. */
export function starterForm(starter: Starter, categories: { texts: string; voices: string }, tags: string[] = []) {
  const ranked = rankedRoles(starter).map((one, at) => ({ ...one, id: String(at + 1) }));
  const onlyStaff = (what: string) => [
    { id: EVERYONE, type: 0, allow: "0", deny: what },
    ...ranked.filter((one) => one.kind === "moderator").map(({ id }) => ({ id, type: 0, allow: what, deny: "0" })),
  ];
  const rules = { text: [], questions: [], voice: [], readOnly: onlyStaff(POSTING), staff: onlyStaff(bits("VIEW_CHANNEL")) };
  const named = channelsOf(starter);
  const idOf = (one: StarterChannel) => String(10 + named.indexOf(one));
  const forum = { type: ChannelType.FORUM, questions: true, available_tags: tags.map((name) => ({ name })) };
  const forumFields = (one: StarterChannel) => (one.kind === "questions" ? forum : {});
  const category = (id: string, name: string, type: number, inside: StarterChannel[]) =>
    inside.length
      ? [{ id, name, type: ChannelType.CATEGORY }, ...inside.map((one) => ({ id: idOf(one), name: one.name, type, parent_id: id, permission_overwrites: rules[one.kind], ...forumFields(one) }))]
      : [];
  const entrance = entranceOf(named);
  return {
    roles: [{ id: EVERYONE }, ...ranked.reverse().map(({ id, name, kind, color }) => ({ id, name, color, permissions: PERMISSIONS[kind], hoist: kind !== "label", mentionable: true }))],
    channels: [
      ...category(TEXTS, categories.texts, ChannelType.TEXT, named.filter((one) => one.kind !== "voice")),
      ...category(VOICES, categories.voices, ChannelType.VOICE, named.filter((one) => one.kind === "voice")),
    ],
    system_channel_id: entrance && idOf(entrance),
  };
}
