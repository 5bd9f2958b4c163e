// Users by ID as the newest event or reply showed them, and their online status.
import { createStore, produce, reconcile } from "solid-js/store";
import { readActivities, readCustomStatus, type RichActivity } from "../../core/users/activities.ts";
import type { Activity, Id, Presence, Status, User } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import type { Reducers } from "../events.ts";

const [users, setUsers] = createStore<Record<Id, User>>({});
const [statuses, setStatuses] = createStore<Record<Id, Status>>({});
const [customs, setCustoms] = createStore<Record<Id, Activity>>({});
const [richActivities, setRichActivities] = createStore<Record<Id, RichActivity[]>>({});
export { users };

/** Store the newest name and picture of a user. */
export function learn(user: User | undefined | null): void {
  if (!user) return;
  const was = users[user.id];
  if (was && was.global_name === user.global_name && was.username === user.username && was.avatar === user.avatar) return;
  const { id, username, global_name, avatar, bot, imported } = user;
  setUsers(id, { id, username, global_name: global_name ?? null, avatar: avatar ?? null, bot, imported });
}

export function statusOf(id: Id): Status {
  return statuses[id] ?? "offline";
}

/** Return the users who aren't shown as offline. */
export const onlineIds = (): Id[] => Object.keys(statuses).filter((id) => statuses[id] !== "offline");

/** Return whether a user is what remains of a deleted account. Nobody can choose such a name. */
export const isDeleted = (user: Pick<User, "username"> | undefined): boolean => /^deleted_user_[0-9a-f]+$/.test(user?.username ?? "");

/** Return a user's display name, or their username. */
export function userName(user: Pick<User, "username" | "global_name"> | undefined): string {
  if (isDeleted(user)) return shell.deletedUser;
  return user ? user.global_name || user.username : shell.somebody;
}

/** Return a person's custom status: its text is in `state`. */
export function customStatusOf(id: Id): Activity | undefined {
  return customs[id];
}

/** Return what a user is playing, watching or listening to. */
export function activitiesOf(id: Id): RichActivity[] {
  return richActivities[id] ?? [];
}

export function setStatus(id: Id, status: Status, activities?: Activity[]): void {
  if (statuses[id] !== status) setStatuses(id, status);
  const rich = readActivities(activities);
  if (rich.length || richActivities[id]?.length) setRichActivities(id, rich);
  const says = readCustomStatus(activities);
  // The store would merge the new status with the old one.
  if (says || customs[id]) setCustoms(produce((all) => void (says ? (all[id] = says) : delete all[id])));
}

interface Ready {
  user: User;
  users?: User[];
  presences?: Presence[];
  guilds: { members?: { user: User }[]; presences?: Presence[] }[];
  private_channels: { recipients?: User[] }[];
  relationships?: { user?: User }[];
  sessions?: { status?: Status }[];
}

export const reducers: Reducers = {
  READY(d: Ready) {
    for (const user of [d.user, ...(d.users ?? [])]) learn(user);
    for (const channel of d.private_channels) channel.recipients?.forEach(learn);
    for (const relationship of d.relationships ?? []) learn(relationship.user);
    const found: Record<Id, Status> = { [d.user.id]: d.sessions?.at(-1)?.status ?? "online" };
    const says: Record<Id, Activity> = {};
    const activities: Record<Id, RichActivity[]> = {};
    const note = (presence: Presence) => {
      found[presence.user.id] = presence.status;
      if (presence.activities?.length) activities[presence.user.id] = readActivities(presence.activities);
      const one = readCustomStatus(presence.activities);
      if (one) says[presence.user.id] = one;
    };
    d.presences?.forEach(note);
    for (const guild of d.guilds) {
      for (const member of guild.members ?? []) learn(member.user);
      guild.presences?.forEach(note);
    }
    setStatuses(reconcile(found));
    setCustoms(reconcile(says));
    setRichActivities(reconcile(activities));
  },
  GUILD_CREATE(d: { members?: { user: User }[]; presences?: Presence[] }) {
    for (const member of d.members ?? []) learn(member.user);
    for (const presence of d.presences ?? []) setStatus(presence.user.id, presence.status, presence.activities);
  },
  PRESENCE_UPDATE(d: Presence) {
    setStatus(d.user.id, d.status, d.activities);
  },
  PRESENCES_UPDATE(d: { presences: Presence[] }) {
    for (const presence of d.presences) setStatus(presence.user.id, presence.status, presence.activities);
  },
  GUILD_MEMBER_ADD: (d: { user: User }) => learn(d.user),
  GUILD_MEMBER_UPDATE: (d: { user: User }) => learn(d.user),
  GUILD_MEMBERS_CHUNK(d: { members: { user: User }[]; presences?: Presence[] }) {
    for (const member of d.members) learn(member.user);
    for (const presence of d.presences ?? []) setStatus(presence.user.id, presence.status, presence.activities);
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
