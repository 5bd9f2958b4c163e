// Keeps what the client knows in the browser, and shows it if the server does not answer at the start.
import { batch, createEffect, createRoot, on, untrack } from "solid-js";
import { unwrap } from "solid-js/store";
import { Refusal } from "../../core/api/refusal.ts";
import { avatarUrl, groupIconUrl, iconUrl } from "../../core/api/cdn.ts";
import { picturesOf } from "../../core/messages/media/pictured.ts";
import { ROOM } from "../../core/shell/room.ts";
import { type Channel, ChannelType, type Guild, type Id, type Member, type Message, type User } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { channels, isPrivate } from "../../store/guilds/channels.ts";
import { guilds, members, roles, setLostMeanwhile } from "../../store/guilds/guilds.ts";
import { addStore, apply } from "../../store/index.ts";
import { forgetKnown, keep, read } from "../../store/shell/kept.ts";
import { keepChannel, keepKnown, type Known, lengthOf, readKnown } from "../../store/shell/known.ts";
import { messages, place as put, reactAtOnce, stretches } from "../../store/messages/messages.ts";
import { notifications } from "../../store/notifications/notify.ts";
import * as outbox from "../../store/messages/outbox.ts";
import { place } from "../../store/shell/place.ts";
import { reads } from "../../store/notifications/reads.ts";
import { relationships } from "../../store/users/relationships.ts";
import { lostSince, me, myId, session, token } from "../../store/users/session.ts";
import { sidebarDms } from "../../store/users/favorites.ts";
import { settings } from "../../store/users/settings.ts";
import { userName, users } from "../../store/users/users.ts";
import { open } from "../messages/messages.ts";
import { keepPictures } from "../messages/media/pictures.ts";
import { queuedReactions } from "../messages/unfinished.ts";
import { prefetched, startPrefetching } from "./prefetch.ts";
import { painted, whenSettled, whenWanted } from "../../store/shell/settled.ts";
import { installWorker } from "./worker.ts";
import { avatarIn } from "../../store/users/avatars.ts";
import { afterRetention } from "../../core/moderation/retention/rules.ts";
import { whenIdle } from "../../core/time/idle.ts";
import { channelRules, setChannelRules } from "../../store/moderation/retention/rules.ts";
import { serverConfig } from "../../store/shell/serverConfig.ts";
import { keyState } from "../../store/e2ee/keys.ts";

/** Maximum channels whose messages are kept: those visited last. */
const MOST_CHANNELS = 10;
/** Maximum messages per channel. */
const MOST_MESSAGES = 50;
/** Maximum members per community. */
const MOST_MEMBERS = 500;
/** Maximum direct messages and groups whose pictures are kept. */
const MOST_PRIVATE = 50;
/** Maximum age of the copy. */
const MOST_MS = 30 * 86_400_000;
/** Pause between two complete copies, and before a channel that was opened is added. */
const PAUSE_MS = 30_000;
const OPENED_MS = 500;

/** The channels visited last, the latest first. */
let visited: Id[] = [];
/** Kept messages of channels that this page has not loaded yet. */
const left = new Map<Id, Known["channels"][number]>();
/** The channels that the last complete copy lists. Others can't be added on their own. */
let listed = new Set<Id>();
/** The content that this page last wrote for each channel. */
let written = new Map<Id, string>();
const contentOf = (channel: Known["channels"][number]) => JSON.stringify({ ...channel, messages: "" }) + channel.messages;

/** Return communities, channels and people in the form of the event READY, with so many members per community. */
function world(most: number): string {
  // Reading through a store would create a proxy for every object.
  const list = Object.values(unwrap(channels));
  const some = (all: Record<Id, Member> = {}) => {
    const own = all[myId()];
    return [...(own ? [own] : []), ...Object.values(all).filter((one) => one !== own).slice(0, most)];
  };
  return JSON.stringify({
    user: me(),
    session_id: "",
    guilds: Object.values(unwrap(guilds)).map((guild) => ({
      ...guild,
      roles: Object.values(unwrap(roles)[guild.id] ?? {}),
      members: some(unwrap(members)[guild.id]),
      channels: list.filter((one) => one.guild_id === guild.id),
    })),
    private_channels: list.filter(isPrivate).map((one) => ({ ...one, recipients: (one.recipient_ids ?? []).flatMap((id) => unwrap(users)[id] ?? []) })),
    relationships: Object.values(unwrap(relationships)).map((one) => ({ ...one, user: unwrap(users)[one.id] })),
    read_state: Object.entries(unwrap(reads)).map(([id, one]) => ({ id, last_message_id: one.last, mention_count: one.mentions })),
    user_guild_settings: Object.values(unwrap(notifications)),
    user_settings: settings,
    // The GIF provider is left out, because the consent may be withdrawn on another device.
    server_config: {
      limits: serverConfig().limits,
      public_archive: serverConfig().public_archive,
      public_url: serverConfig().public_url,
    },
  });
}

function keptOf(id: Id): Known["channels"] {
  const stretch = unwrap(stretches)[id];
  if (!channels[id]) return [];
  if (!stretch || (!stretch.atEnd && left.has(id))) return [left.get(id) ?? []].flat();
  const ids = stretch.ids.slice(-MOST_MESSAGES);
  const atStart = stretch.atStart && ids.length === stretch.ids.length;
  return [{ id, atStart, gapAfter: stretch.gapAfter, rules: channelRules[id]?.map((rule) => ({ ...rule })), messages: JSON.stringify(ids.flatMap((each) => unwrap(messages)[each] ?? [])) }];
}

function picturesIn(channel: Known["channels"][number]): string[] {
  const newestFirst = (JSON.parse(channel.messages) as Message[]).reverse();
  return newestFirst.flatMap((one) => [avatarIn(channels[channel.id]?.guild_id, users[one.author.id]) ?? [], picturesOf(one)].flat());
}

/** Return the pictures of the lists beside the messages, then those of the kept messages, the newest first. */
function pictures(kept: Known["channels"]): string[] {
  const near = sidebarDms().slice(0, MOST_PRIVATE);
  return [
    avatarUrl(me()),
    ...Object.values(guilds).map(iconUrl),
    ...near.flatMap((one) => [groupIconUrl(one), ...(one.recipient_ids ?? []).map((id) => avatarUrl(users[id]))]),
    ...kept.filter((one) => !one.isPrefetched).flatMap(picturesIn),
  ].filter((url) => url !== undefined);
}

/** Ends when the pictures of the last copy are kept. */
let picturing: Promise<void> = Promise.resolve();

/** Ends when the last copy is read. Until then, a new one would lose its channels. */
let reading: Promise<void> = Promise.resolve();

/** Whether this page began with the copy. `tellOfRemovals` then notices lost communities. */
let recalled = false;
/** Whether the copy was compared with the communities and groups that the person has now. */
let compared = false;

/** Note which communities and groups the person lost while no client was open here. */
function compare(known: Known): void {
  if (compared || session.connection !== "ready") return;
  compared = true;
  const before = JSON.parse(known.world) as { guilds: Guild[]; private_channels: (Channel & { recipients: User[] })[] };
  const communities = before.guilds.filter((one) => !recalled && !guilds[one.id]);
  const groups = before.private_channels.filter((one) => one.type === ChannelType.GROUP_DM && !channels[one.id]);
  setLostMeanwhile([...communities.map((one) => one.name), ...groups.map((one) => one.name || one.recipients.map(userName).join(", "))]);
}

async function readLeft(): Promise<void> {
  const known = await usable();
  if (known) compare(known);
  for (const one of known?.channels ?? []) {
    // Loading these again would add to the load of every login.
    if (one.isPrefetched) continue;
    left.set(one.id, one);
    if (!visited.includes(one.id)) visited.push(one.id);
  }
  visited = visited.slice(0, MOST_CHANNELS);
}

/** Return a check of whether this session still exists. Another window may end it. */
function sameSession(): () => boolean {
  const mine = token();
  return () => mine !== null && read("token", null) === mine;
}

/** Add one channel to the copy. The cost doesn't depend on the number of communities, channels or members. */
async function saveChannel(id: Id): Promise<void> {
  await reading;
  const [channel] = keptOf(id);
  if (session.phase !== "in" || !channel) return;
  if (!listed.has(id)) return save();
  if (written.get(id) === contentOf(channel)) return;
  written.set(id, contentOf(channel));
  const still = sameSession();
  await keepChannel({ userId: myId(), at: session.lostAt ?? serverNow(), channel }, still);
  picturing = picturing.then(() => (still() ? keepPictures(picturesIn(channel), still, false) : undefined)).catch(() => {});
}

/** Copy what the client knows into the browser's database. */
async function save(): Promise<void> {
  await reading;
  if (session.phase !== "in") return;
  const unread = prefetched.filter((id) => !visited.includes(id)).flatMap(keptOf).map((one) => ({ ...one, isPrefetched: true }));
  listed = new Set(Object.keys(unwrap(channels)));
  const known = { userId: myId(), at: session.lostAt ?? serverNow(), world: world(MOST_MEMBERS), channels: [...visited.flatMap(keptOf), ...unread] };
  if (known.world.length > ROOM.known / 2) known.world = world(0);
  while (known.channels.length && lengthOf(known) > ROOM.known) known.channels.pop();
  written = new Map(known.channels.map((one) => [one.id, contentOf(one)]));
  const still = sameSession();
  if (still()) keep("owner", known.userId);
  await keepKnown(known, still);
  picturing = picturing.then(() => (still() ? keepPictures(pictures(known.channels), still) : undefined)).catch(() => {});
}

/** Load the kept channels again: messages that were deleted meanwhile must go. */
async function renew(): Promise<void> {
  reading = readLeft();
  await reading;
  for (const id of [...left.keys()]) {
    try {
      if (channels[id]) await open(id);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // The next connection goes on.
      if (error.passing) return;
    }
    left.delete(id);
  }
  await save();
}

/** Apply each channel's last known retention rules, because an offline device hears of no deletions. */
async function withoutExpired(known: Known): Promise<Known> {
  const length = lengthOf(known);
  for (const channel of known.channels) {
    const rules = channel.rules;
    if (!rules?.length) continue;
    if (!channelRules[channel.id]) setChannelRules(channel.id, structuredClone(rules));
    channel.messages = JSON.stringify((JSON.parse(channel.messages) as Message[]).flatMap((message) => afterRetention(message, rules, serverNow()) ?? []));
  }
  if (lengthOf(known) < length) await keepKnown(known, () => known.userId === read("owner", null));
  return known;
}

async function usable(): Promise<Known | undefined> {
  const known = await readKnown();
  if (!known || (known.userId === read("owner", null) && serverNow() - known.at < MOST_MS)) return known && withoutExpired(known);
  forgetKnown();
  return undefined;
}

let started = false;

/** Prepare for days without a server: keep the files of the client, and from now on a copy of what it knows. */
export async function prepare(isInstalled = false): Promise<void> {
  if (started) return;
  started = true;
  const renewed = renew();
  // The worker loads many files. Nothing waits for them.
  createRoot(() => {
    whenSettled(installWorker);
    // With a DM key, it needs the cryptography too.
    whenWanted(() => painted() && Boolean(keyState().dmKey), installWorker);
  });
  createRoot(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let openedTimer: typeof timer;
    let copied: Id | null = null;
    const saveSoon = (id: Id) => {
      clearTimeout(openedTimer);
      openedTimer = setTimeout(() => void whenIdle().then(() => saveChannel(id)), OPENED_MS);
    };
    createEffect(() => {
      const id = place().channel;
      // Each change of the loaded messages runs this again.
      if (!id || !channels[id] || !stretches[id]?.ids) return;
      visited = [id, ...visited.filter((one) => one !== id)].slice(0, MOST_CHANNELS);
      if (copied !== id) saveSoon(id);
      timer ??= setTimeout(() => {
        timer = undefined;
        void whenIdle().then(() => save());
      }, PAUSE_MS);
      copied = id;
    });
    createEffect(on(() => channelRules[place().channel ?? ""]?.length, (count) => count && saveSoon(place().channel as Id)));
    if (isInstalled) startPrefetching(save);
    createEffect(on(() => session.connection === "ready", (ready) => ready || untrack(() => void save()), { defer: true }));
    createEffect(() => {
      if (session.phase !== "out") return;
      visited = [];
      left.clear();
      written.clear();
    });
  });
  document.addEventListener("visibilitychange", () => document.visibilityState === "hidden" && void save());
  addStore({
    reducers: {
      READY: () => void renew(),
      // Otherwise the next start would report these as lost while the person was away.
      GUILD_DELETE: () => void save(),
      CHANNEL_DELETE: (channel: Channel) => void (channel.type === ChannelType.GROUP_DM && save()),
    },
  });
  await renewed;
}

/** Show the copy, unless the server has answered meanwhile. */
export async function recall(): Promise<void> {
  const known = await usable();
  if (!known || session.phase !== "coming") return;
  const data = JSON.parse(known.world) as { user: { id: Id } };
  recalled = true;
  batch(() => {
    outbox.restore(data.user.id);
    apply("READY", data);
    for (const one of known.channels) put(one.id, JSON.parse(one.messages) as Message[], "newest", { atStart: one.atStart, atEnd: true, gapAfter: one.gapAfter });
    for (const { id, emoji, on } of queuedReactions()) reactAtOnce(id, emoji, on);
    lostSince(known.at);
  });
  // The pictures of expired messages go too.
  if (known.channels.some((one) => one.rules?.length)) picturing = keepPictures(pictures(known.channels), () => known.userId === read("owner", null)).catch(() => {});
}
