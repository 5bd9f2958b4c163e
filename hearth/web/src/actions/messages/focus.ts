// Tells the server what this page needs of large guilds, and reloads the histories that missed events.
import { createEffect, createMemo, createRoot, createSignal, untrack } from "solid-js";
import { compare } from "../../core/api/snowflake.ts";
import type { Channel, Id, Message, Presence } from "../../core/api/types.ts";
import { isForum, isThread } from "../../core/threads/threads.ts";
import { deviceNow } from "../../core/time/serverClock.ts";
import { channels, isLive, setLastMessage } from "../../store/guilds/channels.ts";
import { guilds, members } from "../../store/guilds/guilds.ts";
import { addStore } from "../../store/index.ts";
import {
  confirmedFocus,
  isDormant,
  LARGE_GUILD_MEMBERS,
  previewed,
  setConfirmedFocus,
  setDormant,
  type Viewed,
} from "../../store/messages/focus.ts";
import { noteGap, stretches } from "../../store/messages/messages.ts";
import { messageSound, wanted } from "../../store/notifications/alertPrefs.ts";
import { hasPreferences, preferences } from "../../store/notifications/alerts.ts";
import { Level, levelOf, mutedChannel } from "../../store/notifications/notify.ts";
import { markStale } from "../../store/notifications/stale.ts";
import { panel, place } from "../../store/shell/place.ts";
import { session } from "../../store/users/session.ts";
import { setStatus } from "../../store/users/users.ts";
import { command, connection } from "../users/session.ts";
import { unwrap } from "solid-js/store";

const SUBSCRIBE_GUILDS = 37;
/** The server's limits. */
const MAX_GUILDS = 100;
const MAX_VIEWED_CHANNELS = 5;
const MAX_FOCUS_BYTES = 15_000;
/** The gateway closes a connection that sends too many commands. */
const MIN_INTERVAL_MS = 1000;
const DORMANT_AFTER_MS = 30_000;
/** A device that shows no notifications needs only enough messages to play a sound now and then. */
const SOUND_INTERVAL_S = 30;
/** How long a request for history may precede the effect that notices its channel. */
const SLACK_MS = 50;

interface NotifyRule {
  notify: boolean;
  exceptions: Id[];
}

let nonce = 0;
let confirmedNonce: number | undefined;
/** Whether the server has withheld presences, and has yet to send all of them. */
let lacksPresences = false;
/** The focus that awaits confirmation. */
const [pending, setPending] = createSignal<Viewed>();
const [lastSent, setLastSent] = createSignal("");
const [isThrottled, setThrottled] = createSignal(false);

/** For histories that get no events: how long ago each was known to be complete. */
const ages = new Map<Id, () => number>();

function startAging(id: Id): void {
  // One clock stops while the device sleeps, and the other can be set back.
  const [monotonic, wall] = [performance.now(), deviceNow()];
  if (!ages.has(id)) ages.set(id, () => Math.max(performance.now() - monotonic, deviceNow() - wall) + SLACK_MS);
}

const onScreen = (): Channel[] => [place().channel, place().thread].flatMap((id) => channels[id ?? ""] ?? []);

/** Return, for each large guild, the channels in which every message notifies. */
function notifyRules(): [Id, NotifyRule][] {
  const large = Object.values(guilds).filter((guild) => guild.member_count > LARGE_GUILD_MEMBERS);
  const all = large.length ? Object.values(channels).filter((channel) => !isThread(channel)) : [];
  return large.slice(0, MAX_GUILDS).map((guild) => {
    const loud: Id[] = [];
    const quiet: Id[] = [];
    for (const channel of all.filter((one) => one.guild_id === guild.id)) {
      const level = levelOf(channel, guild.default_message_notifications ?? Level.ALL);
      ((wanted() || messageSound()) && level === Level.ALL && !mutedChannel(channel) ? loud : quiet).push(channel.id);
    }
    const notify = loud.length > quiet.length;
    return [guild.id, { notify, exceptions: notify ? quiet : loud }];
  });
}

function buildFocus(rules: [Id, NotifyRule][]) {
  // A forum's list of posts cannot catch up as a history does.
  const open = onScreen().filter((channel) => !isDormant() || isForum(channel));
  const listed = isDormant() || !rules.length ? [] : previewed().flatMap((id) => channels[id] ?? []);
  const viewed = [...new Set([...open, ...listed])];
  const viewedIn = (id: Id) =>
    viewed.flatMap((channel) => (channel.guild_id === id ? channel.id : [])).slice(0, MAX_VIEWED_CHANNELS);
  for (let count = rules.length; ; count -= 1) {
    const focus = {
      guilds: Object.fromEntries(rules.slice(0, count).map(([id, rule]) => [id, { channels: viewedIn(id), ...rule }])),
      keywords: [...preferences.keywords],
      notify_interval_s: wanted() ? 0 : SOUND_INTERVAL_S,
      hidden: isDormant(),
    };
    if (!count || new TextEncoder().encode(JSON.stringify(focus)).length <= MAX_FOCUS_BYTES) return focus;
  }
}

function send(focus: ReturnType<typeof buildFocus>): void {
  for (const id of Object.keys(stretches)) if (isLive(id) && !isLive(id, focus.guilds)) startAging(id);
  setPending(focus.guilds);
  setLastSent(JSON.stringify(focus));
  setThrottled(true);
  setTimeout(() => setThrottled(false), MIN_INTERVAL_MS);
  command(SUBSCRIBE_GUILDS, { subscriptions: {}, focus: { nonce: ++nonce, ...focus } });
}

/** Switch to a focus, and check the channels that get events again. */
function confirm(next: Viewed, quietMs: Record<Id, number> = {}): void {
  // This follows each switch in a large guild, so it checks the permissions of only those channels that may open.
  const before = confirmedFocus();
  const opened = Object.values(unwrap(channels)).filter(
    ({ id, guild_id = "" }) => before[guild_id] && (next[guild_id]?.channels.includes(id) ?? true) && !isLive(id),
  );
  for (const { id, last_message_id } of opened) {
    const stretch = stretches[id];
    const hasChanged = (quietMs[id] ?? 0) <= (ages.get(id)?.() ?? Infinity);
    const endsEarly = stretch?.atEnd && !stretch.stale && compare(stretch.ids.at(-1) ?? id, last_message_id ?? id) < 0;
    if (hasChanged || endsEarly || stretch?.gapAfter) noteGap(id);
    if (hasChanged && id in quietMs) recountThreads(id);
    ages.delete(id);
  }
  setConfirmedFocus(next);
  setPending();
}

function recountThreads(parentId: Id): void {
  for (const channel of Object.values(channels)) {
    if (channel.parent_id === parentId && isThread(channel) && !channel.member) markStale(channel.id, "user");
  }
}

/** Note news in a channel that gets no events. One on screen waits for `confirm`. */
function missed(id: Id): void {
  if (isLive(id) || onScreen().some((channel) => channel.id === id)) return;
  noteGap(id);
  ages.delete(id);
}

function reset(serverNonce?: number): void {
  confirmedNonce = serverNonce;
  confirm({});
  ages.clear();
  setLastSent("");
}

const store = {
  reducers: {
    READY() {
      lacksPresences = false;
      reset();
    },
    RESUMED(d: { focus?: number }) {
      if (d.focus !== confirmedNonce) {
        // The session was recovered after a crash, without its pending unread marks.
        for (const id of Object.keys(channels)) if (!isLive(id)) markStale(id);
        reset(d.focus);
      } else if (pending()) {
        setPending();
        setLastSent("");
      }
    },
    PRESENCES_UPDATE(d: { presences: Presence[]; guild_ids?: Id[] }) {
      // With `guild_ids`, the event lists everybody who is online in those guilds.
      if (!d.guild_ids) return;
      const online = new Set(d.presences.map(({ user }) => user.id));
      const memberIds = d.guild_ids.flatMap((id) => Object.keys(members[id] ?? {}));
      for (const id of memberIds) if (!online.has(id)) setStatus(id, "offline");
      lacksPresences = false;
    },
    FOCUS_UPDATE(d: { nonce: number; quiet_ms: Record<Id, number>; presences_paused?: boolean }) {
      // The session was recovered after a crash, so the server doesn't know what the page has missed.
      if (lacksPresences && !d.presences_paused) connection?.replaceSession();
      lacksPresences = Boolean(d.presences_paused);
      const next = pending();
      if (!next || d.nonce !== nonce) return;
      confirmedNonce = nonce;
      confirm(next, d.quiet_ms);
    },
    CHANNEL_HEADS_UPDATE(d: Record<Id, Id | null>) {
      for (const [id, last] of Object.entries(d)) {
        const channel = channels[id];
        // A viewed channel's head comes from its messages, which may still be on their way.
        if (!channel || isLive(id)) continue;
        if ((channel.last_message_id ?? null) !== last) {
          missed(id);
          if (isThread(channel)) markStale(id, "user");
        }
        setLastMessage(id, last);
      }
    },
    MESSAGE_CREATE: (d: Message) => missed(d.channel_id),
  },
};

function watchVisibility(): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const update = () => {
    clearTimeout(timer);
    if (document.visibilityState === "hidden") timer = setTimeout(() => setDormant(true), DORMANT_AFTER_MS);
    else setDormant(false);
  };
  document.addEventListener("visibilitychange", update);
  update();
}

/** Keep the focus current for as long as the page is open. Call this once. */
export function startFocus(): void {
  addStore(store);
  watchVisibility();
  createRoot(() => {
    const rules = createMemo(notifyRules);
    // The timeline requests a missing history without waiting for the confirmation.
    createEffect(() => {
      for (const { id } of onScreen()) untrack(() => !isLive(id) && (stretches[id]?.stale ?? true) && startAging(id));
    });
    createEffect(() => {
      // Without the keywords, their messages would be withheld.
      if (session.connection !== "ready" || pending() || isThrottled() || !hasPreferences()) return;
      // The inbox shows messages of all channels.
      const focus = buildFocus(panel() === "inbox" && !isDormant() ? [] : rules());
      const isNeeded = confirmedNonce !== undefined || focus.hidden || Object.keys(focus.guilds).length > 0;
      if (isNeeded && JSON.stringify(focus) !== lastSent()) untrack(() => send(focus));
    });
  });
}
