// Notifications, sounds and badges of an open page. Loaded after the first page is on screen.
import { createEffect, createMemo, createRoot, createSignal, on, onCleanup, untrack } from "solid-js";
import { checkSubscription, hearPreferences, loadPreferences, renew } from "../../actions/notifications/push.ts";
import { followTimeZone, reportTimeZone } from "../../actions/notifications/timeZone.ts";
import { afterCrowd } from "../../actions/users/session.ts";
import { startFocus } from "../../actions/messages/focus.ts";
import { worker } from "../../actions/shell/worker.ts";
import { playAlert } from "../../actions/voice/sounds.ts";
import { avatarUrl } from "../../core/api/cdn.ts";
import { messageOf, pathOf, type Pushed, tagOf } from "../../core/notifications/pushed.ts";
import { compare } from "../../core/api/snowflake.ts";
import { type Channel, ChannelType, type Id, type Message } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { notifications as text } from "../../i18n/notifications.ts";
import { callSound, messageSound, reached, wanted } from "../../store/notifications/alertPrefs.ts";
import { preferences } from "../../store/notifications/alerts.ts";
import { alertOf, CALL, isHeldBack } from "../../store/notifications/alertRules.ts";
import { channelName, channels, isPrivate } from "../../store/guilds/channels.ts";
import { setReplyingTo } from "../../store/messages/targets.ts";
import { authorName, guilds } from "../../store/guilds/guilds.ts";
import { addStore } from "../../store/index.ts";
import { messages } from "../../store/messages/messages.ts";
import type { SavedMessage } from "../../store/messages/saved.ts";
import { isBeingRead, lastRead, reads, totalMentions } from "../../store/notifications/reads.ts";
import { myId, session, token } from "../../store/users/session.ts";
import { statusOf, users } from "../../store/users/users.ts";
import { ringing, voicesIn } from "../../store/voice/voice.ts";
import { isAppleApp } from "../../ui/install.ts";
import { navigate, path } from "../../ui/router.ts";
import { canPlayEffects } from "../../actions/voice/autoplay.ts";
import { firstLine } from "../messages/markup/plainText.ts";
import { showCount } from "./badge.ts";
import { isLeader, joinWindows } from "./leader.ts";
import { type EventReminder, eventReminder, remindOf } from "./reminder.ts";
import { takeAnswer } from "../../core/notifications/answer.ts";
import { answerCall } from "../voice/showCall.ts";
import { isConversationCovered, isInView } from "../shell/pages.ts";
import { isLeftToPush, mayBePushed, unlessPushed } from "./duplicates.ts";

/** Pause between two sounds for the same channel. */
const SOUND_MS = 30_000;
const RING_MS = 3000;
/** How long a page that the Answer button opened waits to learn of the call. */
const ANSWER_WAIT_MS = 15_000;

/** WebKit refuses to close a notification that is younger than this. */
const APPLE_MIN_LIFETIME_MS = 30_000;

/** The tag of the notification for many channels at once. The server uses the same. */
const BURST = "burst";

/** Channels of communities that notify on their own within this time. More share one notification. */
const BURST_MS = 60_000;
const BURST_CHANNELS = 3;

/** The notification on screen for a channel. */
interface Shown {
  /** Messages since the person last read the channel. */
  count: number;
  last: Id;
  guild: Id | undefined;
  /** When the channel notified last, by the page's clock. */
  at: number;
  /** Whether the notification of a burst tells of the channel. */
  inBurst: boolean;
}

const shown = new Map<Id, Shown>();
const soundAt = new Map<Id, number>();
/** Notifications of this window, for browsers in which the service worker does not run. */
const plain = new Map<string, Notification>();

/** Return whether the person has a channel before their eyes. */
const isOpen = (channelId: Id): boolean =>
  isBeingRead(channelId) || (isInView(channelId) && !isConversationCovered() && document.hasFocus() && document.visibilityState === "visible");

/** Return the title and text of a channel's notification, for its newest message and the number of unread ones. */
function wordsOf(message: Message, channel: Channel, kind: "mention" | "message", count: number): { title: string; body: string } {
  if (!preferences.show_text) {
    return { title: text.hidden[isPrivate(channel) ? "direct" : kind], body: count > 1 ? text.count({ count }) : "" };
  }
  const name = authorName(channel.guild_id, message.author);
  const line = firstLine(message, channel.guild_id);
  const said = count > 1 ? text.more({ text: line, count: count - 1 }) : line;
  if (channel.type === ChannelType.DM) return { title: name, body: said };
  const community = guilds[channel.guild_id ?? ""]?.name;
  const title = community ? text.place({ channel: channelName(channel), community }) : channelName(channel);
  return { title, body: text.said({ name, text: said }) };
}

/** Return the title and text of the notification for all these channels, with the newest message. */
function wordsOfBurst(message: Message, channel: Channel, all: Shown[]): { title: string; body: string } {
  const messages = all.reduce((sum, one) => sum + one.count, 0);
  const title = text.burst({ messages: text.count({ count: messages }), count: new Set(all.map((one) => one.guild)).size });
  if (!preferences.show_text) return { title, body: "" };
  const place = text.place({ channel: channelName(channel), community: guilds[channel.guild_id ?? ""]?.name ?? "" });
  const name = authorName(channel.guild_id, message.author);
  return { title, body: text.burstSaid({ name, place, text: firstLine(message, channel.guild_id) }) };
}

/** The person's newest message, until it has marked its channel as read. That can take a recount. */
const [ownMessage, setOwnMessage] = createSignal<Message>();

function closeAnswered(): void {
  const message = ownMessage();
  if (!message || compare(reads[message.channel_id]?.last ?? "0", message.id) < 0) return;
  setOwnMessage(undefined);
  read({ channel_id: message.channel_id, message_id: message.id });
}

function hear(message: Message): void {
  if (message.type === CALL) callMessages.set(message.channel_id, message);
  if (message.author.id === myId()) return void setOwnMessage(message);
  const channel = channels[message.channel_id];
  if (!channel || isOpen(channel.id)) return;
  const kind = alertOf(message, serverNow());
  if (!kind) return;
  const now = performance.now();
  const before = shown.get(channel.id);
  const one = { count: (before?.count ?? 0) + 1, last: message.id, guild: channel.guild_id, at: now, inBurst: before?.inBurst ?? false };
  shown.set(channel.id, one);
  const recent = [...shown.values()].filter((each) => each.guild && now - each.at < BURST_MS);
  const burst = Boolean(channel.guild_id) && recent.length > BURST_CHANNELS;
  if (burst) one.inBurst = true;
  if (!isLeader() || isLeftToPush()) return;
  const notify = () => {
    // It may have been read, deleted or followed by another message meanwhile.
    if (shown.get(channel.id) === one) announce(message, channel, kind, one.count, burst ? recent : null);
  };
  const delayMs = kind === "message" ? preferences.delay_s * 1000 : 0;
  if (mayBePushed(Date.parse(message.timestamp) + delayMs)) unlessPushed(channel.id, message.id, notify);
  else notify();
}

/** Play a message's sound, and show its notification. `burst` has the channels that share one. */
function announce(message: Message, channel: Channel, kind: "mention" | "message", count: number, burst: Shown[] | null): void {
  const now = performance.now();
  const tag = burst ? BURST : tagOf(channel.id);
  const loud = now - (soundAt.get(tag) ?? -SOUND_MS) >= SOUND_MS;
  // Browsers keep a page silent until the first click. The notification then makes the sound of the system.
  const mute = !canPlayEffects();
  if (loud) soundAt.set(tag, now);
  if (loud && !mute) playAlert(kind);
  // On iOS, a tag replaces nothing, so an update would be a second notification.
  if (!loud && isAppleApp()) return;
  void show({
    ...(burst ? wordsOfBurst(message, channel, burst) : wordsOf(message, channel, kind, count)),
    navigate: `/channels/${channel.guild_id ?? "@me"}/${channel.id}/${message.id}`,
    tag,
    icon: preferences.show_text && !burst ? avatarUrl(message.author) : undefined,
    silent: !(loud && mute && messageSound()),
  });
}

/** Show a notification if this device wants them. */
export async function show(notification: Pushed["notification"]): Promise<void> {
  if (!wanted() || !("Notification" in window) || Notification.permission !== "granted") return;
  const running = (await worker())?.active;
  if (running) return running.postMessage({ web_push: 8030, notification } satisfies Pushed);
  const { title, navigate: to, ...options } = notification;
  try {
    const made = new Notification(title, options);
    made.onclick = () => {
      window.focus();
      navigate(to, { isLink: true });
      made.close();
    };
    plain.set(notification.tag ?? "", made);
  } catch {
    // Android shows notifications through the service worker only.
  }
}

/** Show a notification of this page, to test the browser's settings. */
export const showTest = (): Promise<void> =>
  show({ title: text.heading, body: text.here.on, navigate: "/settings/notifications", tag: "test", silent: true });

/** Close a notification that is no longer news. */
export async function close(tag: string): Promise<void> {
  plain.get(tag)?.close();
  plain.delete(tag);
  for (const one of (await (await worker())?.getNotifications({ tag })) ?? []) one.close();
}

function seen(channelId: Id): void {
  const wasInBurst = shown.get(channelId)?.inBurst;
  shown.delete(channelId);
  soundAt.delete(tagOf(channelId));
  void close(tagOf(channelId));
  if (!ringing().includes(channelId)) void close(callTag(channelId));
  if (wasInBurst && ![...shown.values()].some((one) => one.inBurst)) void close(BURST);
}

/** Close the notification of a channel, unless a newer message came after the one that was read. */
function read(d: { channel_id: Id; message_id: Id }): void {
  if (compare(d.message_id, shown.get(d.channel_id)?.last ?? "0") >= 0) seen(d.channel_id);
}

/** Close notifications of channels that were read while this page had no connection. */
function catchUp(): void {
  void afterCrowd(loadPreferences);
  for (const [id, { last }] of shown) {
    const channel = channels[id];
    if (!channel || compare(last, lastRead(channel)) <= 0) seen(id);
  }
}

function showReminder(notification: Pushed["notification"], dueMs: number): void {
  const isPushed = isLeftToPush() || (reached() && mayBePushed(dueMs));
  if (!document.hasFocus() && isLeader() && !isPushed) void show(notification);
}

const remind = (due: SavedMessage) => showReminder(remindOf(due), Date.parse(due.save_data.due_at ?? ""));
const remindOfEvent = (due: EventReminder) => showReminder(eventReminder(due), due.sent_at ?? NaN);

const callTag = (channelId: Id) => `call${channelId}`;

/**
 * Close notifications of messages that were read on another device.
 *
 * Browsers allow few silent pushes or none, so this also happens when the app opens.
 */
async function tidy(): Promise<void> {
  if (document.visibilityState !== "visible") return;
  for (const one of (await (await worker())?.getNotifications()) ?? []) {
    if ((one.data as { hasReply?: boolean } | null)?.hasReply) continue;
    // Safari shows pushes by itself, and keeps their address in a field of its own.
    const address = (one.data as { path?: string } | null)?.path ?? (one as { navigate?: string }).navigate;
    const about = messageOf(pathOf(address, location.href));
    const channel = about && channels[about.channel];
    const hasEnded = !about && one.tag.startsWith(callTag("")) && !ringing().some((id) => callTag(id) === one.tag);
    if (one.tag === BURST || hasEnded || (channel && compare(about.message, lastRead(channel)) <= 0)) one.close();
  }
}

/** Return the person who calls in a private channel. */
function callerOf(id: Id): Id {
  const channel = channels[id];
  return (channel && (voicesIn(channel)[0]?.user_id ?? channel.recipient_ids?.[0])) ?? "0";
}

/** The caller of each call that is ringing here. */
const callers = new Map<Id, Id>();
/** The channel whose call the person answered in a notification. */
const [answered, setAnswered] = createSignal<Id | null>(null);

async function checkAnswer(): Promise<void> {
  if (setAnswered(await takeAnswer())) setTimeout(setAnswered, ANSWER_WAIT_MS, null);
}

/** The message of each channel's latest call. */
const callMessages = new Map<Id, Message>();

/** Return the message of a channel's call, if the server may have pushed that call by now. */
function lateCallMessage(id: Id): Message | undefined {
  const message = callMessages.get(id);
  return message && mayBePushed(Date.parse(message.timestamp)) ? message : undefined;
}

/** Show a call's notification, unless a push has told of the call or its state has changed again. */
function showCall(id: Id, notification: Pushed["notification"]): void {
  if (isLeftToPush()) return;
  const message = lateCallMessage(id);
  if (!message) return void show(notification);
  unlessPushed(id, message.id, () => {
    if (callers.has(id) === (notification.data?.kind === "call")) void show(notification);
  });
}

/** Replace the notification of a call that ended unanswered. */
function missed(id: Id): void {
  const [channel, caller] = [channels[id], callers.get(id)];
  if (!channel || !caller || isOpen(id) || isHeldBack(caller, serverNow())) return;
  callers.delete(id);
  if (!isLeader()) return;
  const user = preferences.show_text ? users[caller] : undefined;
  showCall(id, {
    title: user ? text.missed({ name: authorName(undefined, user) }) : text.hidden.missed,
    body: user && channel.type !== ChannelType.DM ? channelName(channel) : "",
    navigate: `/channels/@me/${id}/${channel.last_message_id ?? id}`,
    tag: callTag(id),
    icon: avatarUrl(user),
    silent: true,
    data: { kind: "missed_call" },
  });
}

/** Notify of calls and ring, as long as they do, on every page of the client. */
function watchCalls(): void {
  createEffect(() => {
    const now = ringing();
    for (const id of now) {
      if (callers.has(id)) continue;
      callers.set(id, callerOf(id));
      called(id);
    }
    for (const id of callers.keys()) {
      if (now.includes(id)) continue;
      callers.delete(id);
      void close(callTag(id));
    }
  });
  createEffect(() => {
    const channel = channels[answered() ?? ""];
    if (!channel || session.connection !== "ready" || !ringing().includes(channel.id)) return;
    setAnswered(null);
    answerCall(channel);
  });
  const rings = createMemo(() => ringing().some((id) => !isHeldBack(callerOf(id), serverNow())));
  createEffect(() => {
    if (!rings()) return;
    const ring = () => isLeader() && playAlert("ring");
    // A page that thaws may be about to learn that the call has ended.
    if (!untrack(ringing).every(lateCallMessage)) ring();
    const timer = setInterval(ring, RING_MS);
    onCleanup(() => clearInterval(timer));
  });
}

function called(id: Id): void {
  const channel = channels[id];
  // A page with conversations shows the call itself.
  if (!channel || !isLeader() || (document.hasFocus() && path().startsWith("/channels"))) return;
  const caller = callerOf(id);
  if (isHeldBack(caller, serverNow())) return;
  const named = preferences.show_text;
  const icon = named ? avatarUrl(users[caller]) : undefined;
  const title = named ? text.call({ name: channelName(channel) }) : text.hidden.call;
  showCall(id, { title, navigate: `/channels/@me/${id}`, tag: callTag(id), icon, data: { kind: "call" }, silent: canPlayEffects() || !callSound() || statusOf(myId()) === "dnd" });
}

/** Follow a click on a notification. */
function follow(event: MessageEvent<{ open?: string; reply?: boolean } | null>): void {
  const { open, reply } = event.data ?? {};
  if (!open) return;
  navigate(open, { isLink: true });
  void checkAnswer();
  const message = messages[open.split("/").at(-1) ?? ""];
  if (reply && message) setReplyingTo(message.channel_id, message);
}

async function syncPreferences(): Promise<void> {
  await loadPreferences();
  await reportTimeZone();
}

let started = false;

/** Start the notifications of this page, after each log-in. */
export function startAlerts(): void {
  void syncPreferences();
  void tidy();
  void checkAnswer();
  if (started) return;
  started = true;
  joinWindows();
  startFocus();
  followTimeZone();
  addStore({
    reducers: {
      READY: catchUp,
      MESSAGE_CREATE: hear,
      MESSAGE_ACK: read,
      CALL_UPDATE: (d: { channel_id: Id; missed?: Id[] }) => void (d.missed?.includes(myId()) && missed(d.channel_id)),
      CALL_DELETE: (d: { channel_id: Id }) => missed(d.channel_id),
      MESSAGE_DELETE: (d: { id: Id; channel_id: Id }) => void (shown.get(d.channel_id)?.last === d.id && seen(d.channel_id)),
      MESSAGE_DELETE_BULK: (d: { ids: Id[]; channel_id: Id }) => void (d.ids.includes(shown.get(d.channel_id)?.last ?? "") && seen(d.channel_id)),
      NOTIFICATION_PREFERENCES_UPDATE: hearPreferences,
      MESSAGE_REMINDER_DUE: remind,
      GUILD_SCHEDULED_EVENT_REMINDER: remindOfEvent,
    },
  });
  document.addEventListener("visibilitychange", () => {
    void tidy();
    if (document.visibilityState === "visible") void checkSubscription();
  });
  if (isAppleApp()) setInterval(() => void tidy(), APPLE_MIN_LIFETIME_MS);
  navigator.serviceWorker?.addEventListener("message", follow);
  createRoot(() => {
    createEffect(closeAnswered);
    // Each log-in and each new password gives a new token, and the server forgets the devices of the old one.
    createEffect(on(token, () => void renew()));
    const mentions = createMemo(() => (session.phase === "in" ? totalMentions() : 0));
    createEffect(() => void showCount(mentions()));
    // A push may have changed the badge while this page was frozen.
    document.addEventListener("visibilitychange", () => void showCount(mentions()));
    watchCalls();
  });
}
