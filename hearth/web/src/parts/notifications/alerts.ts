// Notifications, sounds and badges of an open page. Loaded after the first page is on screen.
import { createEffect, createMemo, createRoot, createSignal, on, onCleanup, untrack } from "solid-js";
import { checkSubscription, hearPreferences, loadPreferences, renew, sharePerson } from "../../actions/notifications/push.ts";
import { followTimeZone, reportTimeZone } from "../../actions/notifications/timeZone.ts";
import { afterCrowd } from "../../actions/users/session.ts";
import { startFocus } from "../../actions/messages/focus.ts";
import { worker } from "../../actions/shell/worker.ts";
import { playAlert } from "../../actions/voice/sounds.ts";
import { avatarUrl } from "../../core/api/cdn.ts";
import { messageOf, pathOf, type Pushed, tagOf } from "../../core/notifications/pushed.ts";
import { compare } from "../../core/api/snowflake.ts";
import { ChannelType, type Id, type Message } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { notifications as text } from "../../i18n/notifications.ts";
import { callSound, reached } from "../../store/notifications/alertPrefs.ts";
import { hasPreferences, preferences } from "../../store/notifications/alerts.ts";
import { CALL, isHeldBack } from "../../store/notifications/alertRules.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { setReplyingTo } from "../../store/messages/targets.ts";
import { authorName } from "../../store/guilds/guilds.ts";
import { addStore } from "../../store/index.ts";
import { messages } from "../../store/messages/messages.ts";
import type { SavedMessage } from "../../store/messages/saved.ts";
import { lastRead, reads, totalMentions } from "../../store/notifications/reads.ts";
import { myId, session, token } from "../../store/users/session.ts";
import { statusOf, users } from "../../store/users/users.ts";
import { ringing, voicesIn } from "../../store/voice/voice.ts";
import { isAppleApp } from "../../ui/install.ts";
import { navigate, path } from "../../ui/router.ts";
import { canPlayEffects } from "../../actions/voice/autoplay.ts";
import { showCount } from "./badge.ts";
import { isLeader, joinWindows } from "./leader.ts";
import { type EventReminder, eventReminder, remindOf } from "./reminder.ts";
import { takeAnswer } from "../../core/notifications/answer.ts";
import { answerCall } from "../voice/showCall.ts";
import { whenWanted } from "../../store/shell/settled.ts";
import { isLeftToPush, mayBePushed, unlessPushed } from "./duplicates.ts";
import { addMessage, editMessage, hasAlertAfter, isOpen, removeMessages } from "./messageAlerts.ts";
import { close, show } from "./tray.ts";
import { BURST } from "./wording.ts";

const RING_MS = 3000;
/** How long a page that the Answer button opened waits to learn of the call. */
const ANSWER_WAIT_MS = 15_000;

/** WebKit refuses to close a notification that is younger than this. */
const APPLE_MIN_LIFETIME_MS = 30_000;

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
  if (message.author.id === myId()) setOwnMessage(message);
  else addMessage(message);
}

/** Show a notification of this page, to test the browser's settings. */
export const showTest = (): Promise<void> =>
  show({ title: text.heading, body: text.here.on, navigate: "/settings/notifications", tag: "test", silent: true });

/** Close what a push or a missed call has left of a channel, unless a newer message came after the one that was read. */
function read(d: { channel_id: Id; message_id: Id }): void {
  if (hasAlertAfter(d.channel_id, d.message_id)) return;
  void close(tagOf(d.channel_id));
  if (!ringing().includes(d.channel_id)) void close(callTag(d.channel_id));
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
    // A call that is still ringing is announced once the preferences are known.
    const now = hasPreferences() ? ringing() : [];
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

/** Load the preferences for each new session, which may have missed a change, until that works. */
function syncPreferences(): void {
  const [loadedIn, setLoadedIn] = createSignal<string | null>(null);
  whenWanted(
    () => session.phase === "in" && loadedIn() !== session.sessionId,
    async () => {
      const { sessionId } = session;
      await (hasPreferences() ? afterCrowd(loadPreferences) : loadPreferences());
      setLoadedIn(sessionId);
      await reportTimeZone();
    },
  );
}

let started = false;

/** Start the notifications of this page, after each log-in. */
export function startAlerts(): void {
  void tidy();
  void checkAnswer();
  if (started) return;
  started = true;
  joinWindows();
  startFocus();
  followTimeZone();
  addStore({
    reducers: {
      MESSAGE_CREATE: hear,
      MESSAGE_ACK: read,
      CALL_UPDATE: (d: { channel_id: Id; missed?: Id[] }) => void (d.missed?.includes(myId()) && missed(d.channel_id)),
      CALL_DELETE: (d: { channel_id: Id }) => missed(d.channel_id),
      MESSAGE_UPDATE: editMessage,
      MESSAGE_DELETE: (d: { id: Id; channel_id: Id }) => removeMessages(d.channel_id, [d.id]),
      MESSAGE_DELETE_BULK: (d: { ids: Id[]; channel_id: Id }) => removeMessages(d.channel_id, d.ids),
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
    syncPreferences();
    createEffect(closeAnswered);
    // Each log-in and each new password gives a new token, and the server forgets the devices of the old one.
    createEffect(on(token, () => void renew()));
    createEffect(() => void sharePerson());
    const mentions = createMemo(() => (session.phase === "in" ? totalMentions() : 0));
    createEffect(() => void showCount(mentions()));
    // A push may have changed the badge while this page was frozen.
    document.addEventListener("visibilitychange", () => void showCount(mentions()));
    watchCalls();
  });
}
