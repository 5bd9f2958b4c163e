// Actions on messages: load history, edit, delete, react, pin, and mark as read.
import { untrack } from "solid-js";
import { request } from "../../api/client.ts";
import { PAGE, takePage } from "../../core/api/early.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { compare } from "../../core/api/snowflake.ts";
import { type Emoji, type Id, isWebhook, type Message, MessageFlag } from "../../core/api/types.ts";
import { roleOfReaction } from "../../core/community/roleMenuLegend.ts";
import { channels, expectThreads, isLive, noteThreads } from "../../store/guilds/channels.ts";
import { guilds, memberOf } from "../../store/guilds/guilds.ts";
import { apply } from "../../store/index.ts";
import { noteLosses } from "../../store/messages/losses.ts";
import { messages, moment, place, reactAtOnce, type Stretch, stretches } from "../../store/messages/messages.ts";
import { lastRead, names, noteRead, reads } from "../../store/notifications/reads.ts";
import { recordReaction } from "../../store/messages/reactions/frequent.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { cancelMark, queueMark } from "../notifications/readMarks.ts";
import { seemsConnected, session, token } from "../../store/users/session.ts";
import { learn } from "../../store/users/users.ts";
import { openResponse } from "../e2ee/transport.ts";
import { nameAllEmoji } from "./emojiNames.ts";
import { afterCrowd, command, connection } from "../users/session.ts";
import type { AttachmentRequest } from "../../core/api/schema.ts";
import { whenIdle } from "../../core/time/idle.ts";
import { emojiPath, isQueued, queueReaction, requestDurably } from "./unfinished.ts";
import { PAGE_CHANGED } from "../../core/api/schema.ts";

/** Maximum pages that bring a loaded part up to date. If more are missing, only the newest are loaded. */
const MOST_PAGES = 4;

const loading = new Map<string, Promise<void>>();

/** Run one load per kind and channel at a time. */
function once(key: string, work: () => Promise<void>): Promise<void> {
  const running = loading.get(key);
  if (running) return running;
  const made = work().finally(() => loading.delete(key));
  loading.set(key, made);
  return made;
}

async function page(channelId: Id, query: Record<string, string | number>): Promise<Message[]> {
  const onHeaders = (headers: Headers) => noteLosses(channelId, headers.get("X-Hearth-Gaps"));
  const noteResponse = expectThreads();
  const found = await request<Message[]>("GET", `/channels/${channelId}/messages`, { query: { limit: PAGE, ...query }, onHeaders });
  meet(channels[channelId]?.guild_id, found, noteResponse);
  return found;
}

/** Ask for the members that wrote these messages, and note their threads: of both, only some are known. */
function meet(guildId: Id | undefined, found: Message[], note: typeof noteThreads): void {
  note(found.flatMap((message) => message.thread ?? []));
  meetMembers(guildId, found.flatMap(({ author }) => (isWebhook(author) ? [] : author.id)));
}

/** Ask for those of these members that are not known yet. */
export function meetMembers(guildId: Id | undefined, userIds: Id[]): void {
  if (!guildId || !guilds[guildId]?.large) return;
  const ids = new Set(userIds.filter((id) => !memberOf(guildId, id)));
  if (ids.size) command(8, { guild_id: guildId, user_ids: [...ids].slice(0, 100) });
}

/**
 * Show the page that was requested while the scripts were loading, if there is one with the message `id`.
 *
 * Changes between that request and the start of the session sent no events, so the page counts as stale.
 */
async function placeEarly(channelId: Id, id?: Id): Promise<boolean> {
  const found = await openResponse(`/channels/${channelId}/messages`, await takePage<Message[]>(token(), channelId));
  if (!found || stretches[channelId] || (id && !found.some((message) => message.id === id))) return false;
  meet(channels[channelId]?.guild_id, found, (threads) => noteThreads(threads.filter(({ id }) => !channels[id])));
  place(channelId, found, "newest", { atStart: found.length < PAGE, atEnd: true }, true);
  return true;
}

/** Load the newest messages of a channel, or bring its loaded part up to date. */
export async function open(channelId: Id): Promise<void> {
  await refresh(channelId);
  // Events may have overtaken the first page.
  if (stretches[channelId]?.stale) await refresh(channelId);
}

function refresh(channelId: Id): Promise<void> {
  return once(`open ${channelId}`, async () => {
    if (connection?.machine.isHidden) await afterCrowd(() => {});
    if (await placeEarly(channelId)) await whenIdle();
    const stretch = stretches[channelId];
    if (stretch && !stretch.stale) return;
    if (stretch && !stretch.atEnd && stretch.ids.length) return renew(channelId, stretch);
    const oldest = stretch?.atEnd ? stretch.ids[0] : undefined;
    const found: Message[] = [];
    const since = moment();
    for (let count = 0; count < MOST_PAGES; count += 1) {
      const last = found.at(-1);
      const next = await page(channelId, last ? { before: last.id } : {});
      // A link to a message has loaded another part meanwhile, which stays.
      const now = stretches[channelId];
      if (now && (!stretch || !now.stale)) return;
      found.push(...next);
      if (next.length < PAGE) return place(channelId, found, "newest", { atStart: true, atEnd: true }, false, since);
      if (!oldest || compare((next.at(-1) as Message).id, oldest) <= 0) break;
    }
    place(channelId, found, "newest", { atStart: false, atEnd: true }, false, since);
  });
}

/** Load a part in the middle of a history again, so that its reader stays where they are. */
async function renew(channelId: Id, { ids, atStart }: Stretch): Promise<void> {
  const end = ids.at(-1) as Id;
  let last = String(BigInt(ids[0] as Id) - 1n);
  const found: Message[] = [];
  const since = moment();
  for (let atEnd = false; !atEnd && compare(last, end) < 0; ) {
    const next = await page(channelId, { after: last, limit: 100 });
    found.push(...next);
    atEnd = next.length < 100;
    last = next[0]?.id ?? end;
    if (atEnd || compare(last, end) >= 0) place(channelId, found, "around", { atStart, atEnd }, false, since);
  }
}

/** Load the page before the loaded part. */
export function older(channelId: Id): Promise<void> {
  return once(`older ${channelId}`, async () => {
    const first = stretches[channelId]?.ids[0];
    if (!first || stretches[channelId]?.atStart) return;
    const since = moment();
    const found = await page(channelId, { before: first });
    if (stretches[channelId]?.ids[0] !== first) return;
    place(channelId, found, "before", { atStart: found.length < PAGE }, false, since);
  });
}

/** Load the page after the loaded part. */
export function later(channelId: Id): Promise<void> {
  return once(`later ${channelId}`, async () => {
    const last = stretches[channelId]?.ids.at(-1);
    if (!last || stretches[channelId]?.atEnd) return;
    const since = moment();
    const found = await page(channelId, { after: last });
    if (stretches[channelId]?.ids.at(-1) !== last) return;
    place(channelId, found, "after", { atEnd: found.length < PAGE }, false, since);
  });
}

/** Load the messages around one message. */
export function around(channelId: Id, messageId: Id): Promise<void> {
  return once(`around ${channelId} ${messageId}`, async () => {
    // The timeline brings it up to date.
    if (await placeEarly(channelId, messageId)) return;
    const stretch = stretches[channelId];
    if (stretch?.ids.includes(messageId) && !stretch.stale) return;
    const since = moment();
    const found = await page(channelId, { around: messageId });
    if (!found.length) return;
    const newest = channels[channelId]?.last_message_id;
    // Without events, `newest` may be only the first of many unread messages.
    const mayContinue = !isLive(channelId) && found.filter(({ id }) => compare(id, messageId) > 0).length >= PAGE / 2;
    const atEnd = !mayContinue && (!newest || compare((found[0] as Message).id, newest) >= 0);
    // A post starts at its own ID, unless older messages were moved into it.
    const atStart = messageId === channelId && compare((found.at(-1) as Message).id, channelId) >= 0;
    place(channelId, found, "around", { atStart, atEnd }, false, since);
  });
}

/** Load the newest messages in place of the loaded part. */
export async function present(channelId: Id): Promise<void> {
  const since = moment();
  const found = await page(channelId, {});
  place(channelId, found, "newest", { atStart: found.length < PAGE, atEnd: true }, false, since);
}

const path = (message: Pick<Message, "id" | "channel_id">) =>
  `/channels/${message.channel_id}/messages/${message.id}`;

/** Return one message, which the timeline may not have. */
export async function getMessage(channelId: Id, messageId: Id): Promise<Message> {
  const found = await request<Message>("GET", path({ channel_id: channelId, id: messageId }));
  learn(found.author);
  return found;
}

/** Change a message's text. The server refuses it if a page has moved on from `versionId`. */
export async function edit(message: Message, content: string, consent: boolean, versionId = message.page?.version_id): Promise<void> {
  // An FAQ's post is rarely written to, so it is usually archived.
  if (message.page && channels[message.channel_id]?.thread_metadata?.archived) {
    const { changeThread } = await import("../threads/threads.ts");
    await changeThread(message.channel_id, { archived: false });
  }
  const named = await nameAllEmoji(content, channels[message.channel_id]?.guild_id);
  const body = { content: named, archive_consent: consent, page_version_id: versionId };
  try {
    const edited = await requestDurably<Message>("PATCH", path(message), { body, editedAt: message.edited_timestamp ?? null });
    if (edited) apply("MESSAGE_UPDATE", edited);
  } catch (error) {
    // The event of the other edit may not have arrived.
    if (error instanceof Refusal && error.code === PAGE_CHANGED) apply("MESSAGE_UPDATE", await request<Message>("GET", path(message)));
    throw error;
  }
}

/** Keep only the given attachments of a message, with their new descriptions and spoiler marks. */
export async function editAttachments(message: Message, attachments: AttachmentRequest[], consent: boolean): Promise<void> {
  apply("MESSAGE_UPDATE", await request<Message>("PATCH", path(message), { body: { attachments, archive_consent: consent } }));
}

/** Delete a message. The request of a closing page can outlive it, because a late deletion overwrites nothing. */
export async function remove(message: Message, isPageClosing = false): Promise<void> {
  await requestDurably("DELETE", path(message), { keepalive: isPageClosing });
  apply("MESSAGE_DELETE", { id: message.id, channel_id: message.channel_id });
}

/** Remove the embeds of a message, or show them again. */
export async function showEmbeds(message: Message, on: boolean): Promise<void> {
  const flags = on ? message.flags & ~MessageFlag.SUPPRESS_EMBEDS : message.flags | MessageFlag.SUPPRESS_EMBEDS;
  apply("MESSAGE_UPDATE", await request<Message>("PATCH", path(message), { body: { flags } }));
}

export async function pin(message: Message, on: boolean): Promise<void> {
  const { id, channel_id } = message;
  await requestDurably(on ? "PUT" : "DELETE", `/channels/${channel_id}/messages/pins/${id}`);
  apply("MESSAGE_UPDATE", { id, channel_id, pinned: on });
}

/** Return the newest messages of a channel, the newest first, without showing them in it. */
export async function newest(channelId: Id, limit: number): Promise<Message[]> {
  const found = await page(channelId, { limit });
  for (const message of found) learn(message.author);
  return found;
}

/** Add or remove a reaction. It shows at once, is queued while offline, and is undone if the server refuses. */
export async function react(message: Message, emoji: Emoji, on: boolean): Promise<void> {
  const { id, channel_id } = message;
  const change = { id, channel_id, emoji, on, at: serverNow() };
  const send = () => requestDurably(on ? "PUT" : "DELETE", `${path(change)}/reactions/${emojiPath(emoji)}/@me`);
  // A pick isn't queued, because its emoji may give another role by then.
  if (roleOfReaction(message, emoji)) return void (await send());
  reactAtOnce(id, emoji, on);
  if ((!seemsConnected() || isQueued(change)) && queueReaction(change)) return;
  try {
    await send();
    if (on) recordReaction(emoji);
  } catch (error) {
    const isOffline = session.connection !== "ready" || !seemsConnected();
    if (error instanceof Refusal && error.passing && isOffline && queueReaction(change)) return;
    reactAtOnce(id, emoji, !on);
    throw error;
  }
}

/** Show other people that the person is typing. */
export async function type(channelId: Id): Promise<void> {
  // It would be outdated after the wait.
  if (!session.isInterrupted) await quietly(request("POST", `/channels/${channelId}/typing`));
}

/** Mark a channel as read up to a message, by default its newest. */
export function read(channelId: Id, last = channels[channelId]?.last_message_id): void {
  const channel = channels[channelId];
  if (!channel || !last || compare(last, lastRead(channel)) <= 0) return;
  untrack(() => {
    const message = messages[last];
    // Other devices show a badge for a mention.
    queueMark(channelId, last, Boolean(reads[channelId]?.mentions || (message && names(message))));
  });
}

/** Mark a message and all later ones of its channel as unread. The server counts the mentions in them. */
export async function unread(message: Pick<Message, "id" | "channel_id">): Promise<void> {
  const { id, channel_id } = message;
  const message_id = String(BigInt(id) - 1n);
  // A copy, because the store changes the object in place.
  const was = reads[channel_id] && { ...reads[channel_id] };
  const wasPending = cancelMark(channel_id);
  // The channel must not be read again before the server answers.
  apply("MESSAGE_ACK", { channel_id, message_id, manual: true, mention_count: was?.mentions });
  try {
    await request("POST", `/channels/${channel_id}/messages/${message_id}/ack`, { body: { manual: true } });
  } catch (error) {
    if (was) noteRead(channel_id, was.last, was.mentions);
    if (was && wasPending) queueMark(channel_id, was.last, true);
    throw error;
  }
}

export interface Count {
  count: number;
  /** Whether there are more. */
  capped: boolean;
}

/** Return how many messages a channel has after one of them. */
export function countAfter(channelId: Id, messageId: Id): Promise<Count> {
  return request<Count>("GET", `/channels/${channelId}/messages/count`, { query: { after: messageId } });
}

/** Ignore a refusal of a request that the next one repeats anyway. */
async function quietly(work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
  }
}
