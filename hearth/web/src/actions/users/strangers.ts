// Corrects the status of users about whom no guild sends updates. No event names them when their updates start or stop.
import { request } from "../../api/client.ts";
import { ChannelType, type Id, type Presence } from "../../core/api/types.ts";
import { channels } from "../../store/guilds/channels.ts";
import { addStore } from "../../store/index.ts";
import { isStranger } from "../../store/users/strangers.ts";
import { isKnownOnline, onlineIds, setStatus, users } from "../../store/users/users.ts";

const DELAY_MS = 300;

/** Users with a DM. Their status is visible only if they have it open too, which only the server knows. */
const uncertain = new Set<Id>();
/** Users who are offline, or only have their DM closed. A message opens it. */
const mayHaveClosed = new Set<Id>();
let timer: ReturnType<typeof setTimeout> | undefined;

const dmPartners = () => new Set(Object.values(channels).flatMap((dm) => (dm.type === ChannelType.DM && dm.recipient_ids) || []));

function check(ids: Id[]): void {
  const strangers = ids.filter(isStranger);
  if (!strangers.length) return;
  const withDm = dmPartners();
  for (const id of strangers) {
    if (isKnownOnline(id)) setStatus(id, "offline");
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
    mayHaveClosed.delete(user.id);
    if (ids.has(user.id) && !isKnownOnline(user.id)) setStatus(user.id, status, activities);
  }
}

const checkRecipients = (d: { recipients?: { id: Id }[] }) => check(d.recipients?.map(({ id }) => id) ?? []);

addStore({
  reducers: {
    READY() {
      for (const id of dmPartners()) if (!isKnownOnline(id)) mayHaveClosed.add(id);
    },
    RELATIONSHIP_ADD: (d: { id: Id }) => check([d.id]),
    RELATIONSHIP_REMOVE: (d: { id: Id }) => check([d.id]),
    CHANNEL_CREATE(d: { recipients?: { id: Id }[] }) {
      for (const { id } of d.recipients ?? []) mayHaveClosed.add(id);
      checkRecipients(d);
    },
    CHANNEL_DELETE: checkRecipients,
    GUILD_MEMBER_REMOVE: (d: { user: { id: Id } }) => check([d.user.id]),
    PRESENCE_UPDATE(d: Presence & { guild_id?: Id }) {
      if (d.status === "offline" && !d.guild_id) mayHaveClosed.add(d.user.id);
      else mayHaveClosed.delete(d.user.id);
    },
    PRESENCES_UPDATE(d: { large_guild_id?: Id }) {
      if (d.large_guild_id) check(onlineIds());
    },
    MESSAGE_CREATE: (d: { channel_id: Id }) =>
      check(channels[d.channel_id]?.recipient_ids?.filter((id) => mayHaveClosed.delete(id)) ?? []),
    GUILD_DELETE: () => check(Object.keys(users)),
  },
});
