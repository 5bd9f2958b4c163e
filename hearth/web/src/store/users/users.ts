// Users by ID as the newest event or reply showed them, and their online status.
import { createStore } from "solid-js/store";
import { readActivities, readCustomStatus, type RichActivity } from "../../core/users/activities.ts";
import type { Activity, Id, Presence, Status, User } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import type { Reducers } from "../events.ts";

const [users, setUsers] = createStore<Record<Id, User>>({});
type Shown = Pick<Presence, "status" | "activities">;
/** The statuses that the server sends by itself: those of the user, friends, DM partners and members of small guilds. */
const [statuses, setStatuses] = createStore<Record<Id, Shown>>({});
/** The statuses from large guilds, by the view that has asked for them. The member list's are the newest. */
const [temporary, setTemporary] = createStore<Record<string, Record<Id, Presence> | undefined>>({ list: {} });
export { users };

/** Store the newest name and picture of a user. */
export function learn(user: User | undefined | null): void {
  if (!user) return;
  const was = users[user.id];
  if (was && was.global_name === user.global_name && was.username === user.username && was.avatar === user.avatar && was.guest === user.guest) return;
  const { id, username, global_name, avatar, bot, imported, guest } = user;
  setUsers(id, { id, username, global_name: global_name ?? null, avatar: avatar ?? null, bot, imported, guest });
}

/** Return whether a user is online, apart from temporary statuses. */
export const isKnownOnline = (id: Id): boolean => (statuses[id]?.status ?? "offline") !== "offline";

export const onlineIds = (): Id[] => Object.keys(statuses).filter(isKnownOnline);

function presenceOf(id: Id): Shown | undefined {
  if (isKnownOnline(id)) return statuses[id];
  return Object.values(temporary).find((view) => view?.[id])?.[id] ?? statuses[id];
}

export function statusOf(id: Id): Status {
  return presenceOf(id)?.status ?? "offline";
}

/** Return whether a user is what remains of a deleted account. Nobody can choose such a name. */
export const isDeleted = (user: Pick<User, "username"> | undefined): boolean => /^deleted_user_[0-9a-f]+$/.test(user?.username ?? "");

/** Every guest's account is deleted, so a number must tell them apart in a chat. The username ends with their ID. */
const guestNumber = (username: string): string => String(BigInt(username.replace("deleted_user_", "0x")) % 9973n);

/** Return a user's display name, or their username. */
export function userName(user: Pick<User, "username" | "global_name" | "guest"> | undefined): string {
  if (user?.guest && isDeleted(user)) return shell.formerGuest({ number: guestNumber(user.username) });
  if (isDeleted(user)) return shell.deletedUser;
  return user ? user.global_name || user.username : shell.somebody;
}

/** Return a person's custom status: its text is in `state`. */
export function customStatusOf(id: Id): Activity | undefined {
  return readCustomStatus(presenceOf(id)?.activities);
}

/** Return what a user is playing, watching or listening to. */
export function activitiesOf(id: Id): RichActivity[] {
  return readActivities(presenceOf(id)?.activities);
}

/** Return the change that replaces all entries. `reconcile` would merge activities, whose keys other users choose. */
const replacing = (old: object = {}, presences: Presence[]) =>
  Object.fromEntries([...Object.keys(old).map((id) => [id, undefined]), ...presences.map((presence) => [presence.user.id, presence])]);

export function setStatus(id: Id, status: Status, activities?: Activity[]): void {
  setStatuses(id, { status, activities: activities?.length ? activities : undefined });
}

/** Replace the statuses that a view of a large guild shows. Nothing would keep them current once it has closed. */
export function setTemporaryStatuses(view: string, presences: Presence[]): void {
  setTemporary(view, replacing(temporary[view], presences));
}

export const dropTemporaryStatuses = (view: string): void => setTemporary(view, undefined);

interface GuildUsers {
  members?: { user: User }[];
  voice_states?: { member?: { user: User } }[];
  presences?: Presence[];
}

/** Store a guild's users. Its guests come only with their voice states. */
function learnGuild(guild: GuildUsers): void {
  for (const member of guild.members ?? []) learn(member.user);
  for (const state of guild.voice_states ?? []) learn(state.member?.user);
}

interface Ready {
  user: User;
  users?: User[];
  presences?: Presence[];
  guilds: GuildUsers[];
  private_channels: { recipients?: User[] }[];
  relationships?: { user?: User }[];
  sessions?: { status?: Status }[];
}

export const reducers: Reducers = {
  READY(d: Ready) {
    for (const user of [d.user, ...(d.users ?? [])]) learn(user);
    for (const channel of d.private_channels) channel.recipients?.forEach(learn);
    for (const relationship of d.relationships ?? []) learn(relationship.user);
    d.guilds.forEach(learnGuild);
    const own = { user: { id: d.user.id }, status: d.sessions?.at(-1)?.status ?? "online" };
    setStatuses(replacing(statuses, [own, ...(d.presences ?? []), ...d.guilds.flatMap((guild) => guild.presences ?? [])]));
  },
  GUILD_CREATE(d: GuildUsers) {
    learnGuild(d);
    for (const presence of d.presences ?? []) setStatus(presence.user.id, presence.status, presence.activities);
  },
  PRESENCE_UPDATE(d: Presence) {
    if (!d.guild_id) setStatus(d.user.id, d.status, d.activities);
  },
  PRESENCES_UPDATE(d: { presences: Presence[] }) {
    for (const presence of d.presences) setStatus(presence.user.id, presence.status, presence.activities);
  },
  GUILD_MEMBER_ADD: (d: { user: User }) => learn(d.user),
  GUILD_MEMBER_UPDATE: (d: { user: User }) => learn(d.user),
  GUILD_MEMBERS_CHUNK(d: { members: { user: User }[] }) {
    for (const member of d.members) learn(member.user);
  },
  USER_UPDATE: (d: User) => learn(d),
  MESSAGE_CREATE(d: { author: User; mentions: User[] }) {
    learn(d.author);
    d.mentions.forEach(learn);
  },
  RELATIONSHIP_ADD: (d: { user?: User }) => learn(d.user),
  CHANNEL_CREATE(d: { recipients?: User[] }) {
    d.recipients?.forEach(learn);
  },
  CHANNEL_UPDATE(d: { recipients?: User[] }) {
    d.recipients?.forEach(learn);
  },
  CHANNEL_RECIPIENT_ADD: (d: { user: User }) => learn(d.user),
};
