// Announces new messages once they are due, and derives each notification from the unread messages that it stands for.
import { createEffect, createRoot, createSignal, onCleanup } from "solid-js";
import { canPlayEffects } from "../../actions/voice/autoplay.ts";
import { playAlert } from "../../actions/voice/sounds.ts";
import { compare } from "../../core/api/snowflake.ts";
import type { Id, Message } from "../../core/api/types.ts";
import { tagOf } from "../../core/notifications/pushed.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { channels, hasMessageAccess } from "../../store/guilds/channels.ts";
import { messageSound } from "../../store/notifications/alertPrefs.ts";
import { isHeldBack, reasonOf } from "../../store/notifications/alertRules.ts";
import { hasPreferences, preferences } from "../../store/notifications/alerts.ts";
import { isBeingRead, lastRead } from "../../store/notifications/reads.ts";
import { isAppleApp } from "../../ui/install.ts";
import { isConversationCovered, isInView } from "../shell/pages.ts";
import { isLeftToPush, mayBePushed, unlessPushed } from "./duplicates.ts";
import { isLeader } from "./leader.ts";
import { close, replace, show, type TaggedNotification } from "./tray.ts";
import { BURST, burstNotification, channelNotification, type Summary } from "./wording.ts";

/** Pause between two sounds for the same channel. */
const SOUND_MS = 30_000;
/** Channels of communities that notify on their own within this time. More share one notification. */
const BURST_MS = 60_000;
const BURST_CHANNELS = 3;
/** Messages per channel that a notification can fall back to. Older ones are only counted. */
const MAX_ENTRIES = 50;
const MAX_OLDER_IDS = 2000;

interface Entry {
  message: Message;
  sentMs: number;
  wasLeftToPush: boolean;
  isAnnounced: boolean;
}

/** The unread messages of a channel that notify the user. */
interface Group {
  channelId: Id;
  entries: Entry[];
  olderIds: Id[];
  /** When the channel notified last, by the page's clock. */
  announcedAt: number;
  /** Whether only the notification of a burst tells of some of its messages. */
  inBurst: boolean;
  /** Check the group again after a change to its entries. */
  update: () => void;
}

const groups = new Map<Id, Group>();
/** The groups that the burst's notification counts. */
let burst: Group[] = [];
/** The content of the last notification with each tag. */
const contents = new Map<string, string>();
const soundAt = new Map<string, number>();

/** Return whether the person has a channel before their eyes. */
export function isOpen(channelId: Id): boolean {
  if (isBeingRead(channelId)) return true;
  return isInView(channelId) && !isConversationCovered() && document.hasFocus() && document.visibilityState === "visible";
}

/** Return whether a channel has a message after this one that notifies the user. */
export function hasAlertAfter(channelId: Id, messageId: Id): boolean {
  return groups.get(channelId)?.entries.some(({ message }) => compare(message.id, messageId) > 0) ?? false;
}

/** Take in somebody's new message. While the preferences are unknown, it waits for them. */
export function addMessage(message: Message): void {
  const channelId = message.channel_id;
  if (!channels[channelId] || isOpen(channelId)) return;
  if (hasPreferences() && (!reasonOf(message) || isHeldBack(message.author.id, serverNow()))) return;
  const group = groups.get(channelId) ?? openGroup(channelId);
  const sentMs = Math.min(Date.parse(message.timestamp) || Infinity, serverNow());
  group.entries.push({ message, sentMs, wasLeftToPush: isLeftToPush(), isAnnounced: false });
  if (group.entries.length > MAX_ENTRIES) {
    // The oldest message that waits decides when the channel is due.
    const dropped = group.entries.splice(group.entries[0]?.isAnnounced ? 0 : 1, 1);
    group.olderIds = [...group.olderIds, ...dropped.map((entry) => entry.message.id)].slice(-MAX_OLDER_IDS);
  }
  group.update();
}

export function editMessage(edit: Partial<Message> & Pick<Message, "id" | "channel_id">): void {
  const group = groups.get(edit.channel_id);
  const entry = group?.entries.find(({ message }) => message.id === edit.id);
  if (!group || !entry) return;
  entry.message = { ...entry.message, ...edit };
  group.update();
}

export function removeMessages(channelId: Id, ids: Id[]): void {
  const group = groups.get(channelId);
  if (!group) return;
  group.entries = group.entries.filter(({ message }) => !ids.includes(message.id));
  group.olderIds = group.olderIds.filter((id) => !ids.includes(id));
  group.update();
}

/** Start a group, which then follows the stores: the read position, access, blocks, mutes and preferences. */
function openGroup(channelId: Id): Group {
  return createRoot((dispose) => {
    const [changed, update] = createSignal(undefined, { equals: false });
    const group: Group = { channelId, entries: [], olderIds: [], announcedAt: -Infinity, inBurst: false, update };
    groups.set(channelId, group);
    createEffect(() => {
      changed();
      dropObsolete(group);
      if (hasPreferences()) announceWhenDue(group);
      const summary = summarize(group);
      revise(tagOf(channelId), summary && channelNotification(summary));
      if (burst.includes(group)) revise(BURST, describeBurst());
      if (group.entries.length) return;
      // Last, because reading a store afterward would subscribe this effect again.
      groups.delete(channelId);
      dispose();
    });
    return group;
  }, null);
}

function dropObsolete(group: Group): void {
  const channel = channels[group.channelId];
  const readId = channel && hasMessageAccess(channel) ? lastRead(channel) : undefined;
  const isUnread = (id: Id) => readId !== undefined && compare(id, readId) > 0;
  const notifies = (message: Message) => !hasPreferences() || reasonOf(message) !== null;
  group.entries = group.entries.filter(({ message }) => isUnread(message.id) && notifies(message));
  group.olderIds = group.olderIds.filter(isUnread);
}

const delayOf = ({ message }: Entry): number => (reasonOf(message) === "mention" ? 0 : preferences.delay_s * 1000);

/** Announce all waiting messages together with the first that is due, as the server does. */
function announceWhenDue(group: Group): void {
  const waiting = group.entries.filter((entry) => !entry.isAnnounced);
  if (!waiting.length) return;
  const dueMs = Math.min(...waiting.map((entry) => entry.sentMs + delayOf(entry)));
  const nowMs = serverNow();
  if (dueMs > nowMs && waiting.every(delayOf)) {
    const timer = setTimeout(group.update, dueMs - nowMs);
    onCleanup(() => clearTimeout(timer));
    return;
  }
  const isHeld = ({ message, sentMs }: Entry) => isHeldBack(message.author.id, sentMs) || isHeldBack(message.author.id, nowMs);
  const due = isOpen(group.channelId) ? [] : waiting.filter((entry) => !isHeld(entry));
  for (const entry of due) entry.isAnnounced = true;
  group.entries = group.entries.filter((entry) => entry.isAnnounced);
  const newest = due.at(-1);
  if (newest) announce(group, newest, dueMs);
}

function announce(group: Group, newest: Entry, dueMs: number): void {
  group.announcedAt = performance.now();
  const recent = [...groups.values()].filter(
    ({ channelId, announcedAt }) => channels[channelId]?.guild_id && group.announcedAt - announcedAt < BURST_MS,
  );
  const isBurst = recent.includes(group) && recent.length > BURST_CHANNELS;
  if (isBurst) {
    group.inBurst = true;
    burst = [...new Set([...burst.filter((one) => one.inBurst && one.entries.length), ...recent])];
  }
  const describe = () => {
    const summary = summarize(group);
    return isBurst ? describeBurst() : summary && channelNotification(summary);
  };
  const described = describe();
  if (described) contents.set(described.tag, JSON.stringify(described));
  if (!isLeader() || (newest.wasLeftToPush && isLeftToPush())) return;
  const notify = () => {
    // A later message has an announcement of its own.
    const isFollowed = group.entries.some((entry) => entry.isAnnounced && compare(entry.message.id, newest.message.id) > 0);
    const [summary, notification] = [summarize(group), describe()];
    if (summary && notification && !isFollowed) present(notification, summary.kind);
  };
  if (mayBePushed(dueMs)) unlessPushed(group.channelId, newest.message.id, notify);
  else notify();
}

/** Play a sound, and show a notification. */
function present(notification: TaggedNotification, kind: Summary["kind"]): void {
  const now = performance.now();
  const isLoud = now - (soundAt.get(notification.tag) ?? -SOUND_MS) >= SOUND_MS;
  // Browsers keep a page silent until the first click. The notification then makes the sound of the system.
  const isPageMute = !canPlayEffects();
  if (isLoud) soundAt.set(notification.tag, now);
  if (isLoud && !isPageMute) playAlert(kind);
  // On iOS, a tag replaces nothing, so an update would be a second notification.
  if (!isLoud && isAppleApp()) return;
  void show({ ...notification, silent: !(isLoud && isPageMute && messageSound()) });
}

/** Make an announced notification say this, or close it. */
function revise(tag: string, notification: TaggedNotification | undefined): void {
  if (!contents.has(tag) || contents.get(tag) === JSON.stringify(notification)) return;
  if (notification) {
    contents.set(tag, JSON.stringify(notification));
    void replace(notification);
    return;
  }
  contents.delete(tag);
  soundAt.delete(tag);
  if (tag === BURST) burst = [];
  void close(tag);
}

function summarize({ channelId, entries, olderIds }: Group): Summary | undefined {
  const channel = channels[channelId];
  const announced = entries.filter((entry) => entry.isAnnounced);
  const message = announced.at(-1)?.message;
  if (!channel || !message) return undefined;
  const kind = announced.every((entry) => reasonOf(entry.message) === "message") ? "message" : "mention";
  return { channel, message, kind, count: announced.length + olderIds.length };
}

function describeBurst(): TaggedNotification | undefined {
  const summariesOf = (list: Group[]) => list.flatMap((group) => summarize(group) ?? []);
  const own = summariesOf(burst.filter((group) => group.inBurst));
  const newest = own.toSorted((a, b) => compare(a.message.id, b.message.id)).at(-1);
  return newest && burstNotification(newest, summariesOf(burst));
}
