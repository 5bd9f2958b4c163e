// Corrects the status of users about whom no guild sends updates. No event names them when their updates start or stop.
import { request } from "../../api/client.ts";
import { ChannelType, type Id, type Presence, RelationshipType } from "../../core/api/types.ts";
import { channels } from "../../store/guilds/channels.ts";
import { hasAllMembers, members } from "../../store/guilds/guilds.ts";
import { listedIds } from "../../store/guilds/lists.ts";
import { addStore } from "../../store/index.ts";
import { relationships } from "../../store/users/relationships.ts";
import { myId } from "../../store/users/session.ts";
import { onlineIds, setStatus, statusOf, users } from "../../store/users/users.ts";

const DELAY_MS = 300;

/** Users with a DM. Their status is visible only if they have it open too, which only the server knows. */
const uncertain = new Set<Id>();
/** Users who went offline, or only closed their DM. A message opens it again. */
const mayHaveClosed = new Set<Id>();
let timer: ReturnType<typeof setTimeout> | undefined;

const isSelfOrFriend = (id: Id) => id === myId() || relationships[id]?.type === RelationshipType.FRIEND;
const isStranger = (id: Id) => !isSelfOrFriend(id) && !Object.values(members).some((guild) => guild[id]);
const dmPartners = () => new Set(Object.values(channels).flatMap((dm) => (dm.type === ChannelType.DM && dm.recipient_ids) || []));

const check = (ids: Id[]) => forget(ids.filter(isStranger));

/** Return the online users whose status no friendship, small guild or open member list keeps current. */
function unwatchedIds(): Id[] {
  const small = Object.keys(members).filter(hasAllMembers);
  const listed = new Set(listedIds());
  return onlineIds().filter((id) => !isSelfOrFriend(id) && !listed.has(id) && !small.some((guildId) => members[guildId]?.[id]));
}

function forget(ids: Id[]): void {
  if (!ids.length) return;
  const withDm = dmPartners();
  for (const id of ids) {
    if (statusOf(id) !== "offline") setStatus(id, "offline");
    if (withDm.has(id)) uncertain.add(id);
  }
  // On failure they stay offline until their status changes.
  if (uncertain.size) timer ??= setTimeout(() => void load().catch(() => {}), DELAY_MS);
}

async function load(): Promise<void> {
  const ids = new Set(uncertain);
  uncertain.clear();
  timer = undefined;
  for (const { user, status, activities } of await request<Presence[]>("GET", "/users/@me/presences")) {
    if (ids.has(user.id) && statusOf(user.id) === "offline") setStatus(user.id, status, activities);
  }
}

const checkRecipients = (d: { recipients?: { id: Id }[] }) => check(d.recipients?.map(({ id }) => id) ?? []);

addStore({
  reducers: {
    RELATIONSHIP_ADD: (d: { id: Id }) => check([d.id]),
    RELATIONSHIP_REMOVE: (d: { id: Id }) => check([d.id]),
    CHANNEL_CREATE: checkRecipients,
    CHANNEL_DELETE: checkRecipients,
    GUILD_MEMBER_REMOVE: (d: { user: { id: Id } }) => check([d.user.id]),
    PRESENCE_UPDATE(d: Presence & { guild_id?: Id }) {
      if (d.status === "offline" && !d.guild_id) mayHaveClosed.add(d.user.id);
      else mayHaveClosed.delete(d.user.id);
    },
    PRESENCES_UPDATE(d: { presences: Presence[]; guild_ids?: Id[]; large_guild_id?: Id }) {
      if (d.large_guild_id) forget(unwatchedIds());
      if (!d.guild_ids) return;
      // DM partners have their own events, and would flicker each time that the page is shown.
      const current = new Set([...d.presences.map(({ user }) => user.id), ...dmPartners()]);
      forget(unwatchedIds().filter((id) => !current.has(id)));
    },
    MESSAGE_CREATE: (d: { channel_id: Id }) =>
      check(channels[d.channel_id]?.recipient_ids?.filter((id) => mayHaveClosed.delete(id)) ?? []),
    GUILD_DELETE: () => check(Object.keys(users)),
  },
});
