// Messages, and the part of each channel's history that is loaded: in order, and without unmarked gaps.
import { batch, createSignal } from "solid-js";
import { createStore, produce, unwrap } from "solid-js/store";
import { countVote, withVotes } from "../../core/messages/polls.ts";
import { compare } from "../../core/api/snowflake.ts";
import { type Emoji, type Id, type Message, MessageFlag, type Reaction } from "../../core/api/types.ts";
import { channels, isLive } from "../guilds/channels.ts";
import type { Reducers } from "../events.ts";
import { myId } from "../users/session.ts";
import { learn } from "../users/users.ts";
import { deleteKeys } from "../deleteKeys.ts";

/** A loaded part of a history. `atStart`: nothing is older. `atEnd`: nothing is newer. */
export interface Stretch {
  ids: Id[];
  atStart: boolean;
  atEnd: boolean;
  /** Whether events were missed, so that the part may be out of date. */
  stale: boolean;
  /** The newest message when the events were missed. If the next page lacks it, it was deleted. */
  missed?: Id;
  /** Messages after this one, such as mentions, arrived while others may have been withheld. */
  gapAfter?: Id;
}

/** Maximum messages of a channel that is not on screen. */
const UNSEEN = 100;
/** Maximum channels that keep their messages after the user has left them. */
const MAX_LEFT_CHANNELS = 40;

const [messages, setMessages] = createStore<Record<Id, Message>>({});
const [stretches, setStretches] = createStore<Record<Id, Stretch>>({});
export { messages, stretches };

/** Changes whenever the channel on screen loses or regains messages, loaded or not. */
const [changes, setChanges] = createSignal(0);
export { changes };

const viewed = new Set<Id>();
/** The channels that were on screen, the most recent last. */
const left = new Set<Id>();
/** Messages that were deleted a short time ago, with their channel. A page that was already on its way must not bring them back. */
const gone = new Map<Id, Id>();
/** A moved message is gone only from its old channel. */
const isGone = (id: Id, channelId: Id) => gone.get(id) === channelId;

/** Events that changed a message since the start, and the number of the last one for each message. */
let events = 0;
const changed = new Map<Id, number>();

/** The number of each channel's last new message that had no loaded part to join. */
const skipped = new Map<Id, number>();

/** The number at which each channel was last found to have missed events. */
const gaps = new Map<Id, number>();

/** Return the present moment, for a page that is requested now. */
export const moment = (): number => events;

/** Note whether a channel is on screen. Its timeline then trims it; all others are trimmed here. */
export function view(channelId: Id, visible = true): void {
  left.delete(channelId);
  if (visible) return void viewed.add(channelId);
  if (viewed.delete(channelId) && stretches[channelId]?.atEnd) trim(channelId, "old", UNSEEN);
  for (const id of [...left.add(channelId)].slice(0, -MAX_LEFT_CHANNELS)) {
    left.delete(id);
    drop(id);
  }
}

/** Return whether a channel's timeline is shown anywhere, such as in the catch-up dialog. */
export const isViewed = (channelId: Id): boolean => viewed.has(channelId);

const sorted = (ids: Iterable<Id>) => [...new Set(ids)].sort(compare);

export function put(list: Message[]): void {
  setMessages(
    produce((all) => {
      for (const message of list) {
        if (isGone(message.id, message.channel_id)) continue;
        for (const user of [message.author, ...(message.message_snapshots?.[0]?.message ?? message).mentions, message.referenced_message?.author]) learn(user);
        all[message.id] = message;
      }
    }),
  );
}

/** Add a page of history. `before` and `after` extend the loaded part; `around` and `newest` replace it, `stale` or not. `since` is the moment of the request. */
export function place(
  channelId: Id,
  page: Message[],
  where: "before" | "after" | "around" | "newest",
  full: { atStart?: boolean; atEnd?: boolean; gapAfter?: Id },
  stale = false,
  since = events,
): void {
  batch(() => {
    // Events that overtook the page had nothing to change yet.
    stale ||= (full.atEnd && (skipped.get(channelId) ?? 0) > since) || page.some(({ id }) => !messages[id] && !isGone(id, channelId) && (changed.get(id) ?? 0) > since);
    stale ||= (gaps.get(channelId) ?? 0) > since;
    // Events that arrived since the request are newer than the page.
    put(page.filter(({ id }) => messages[id]?.channel_id !== channelId || (changed.get(id) ?? 0) <= since));
    const ids = page.map((message) => message.id).filter((id) => !isGone(id, channelId));
    const was = stretches[channelId];
    if (!was || where === "around" || where === "newest") {
      // Events that arrived while the page was loading are newer, and stay.
      const last = sorted(ids).at(-1);
      const live = was?.atEnd && full.atEnd ? was.ids.filter((id) => compare(id, last ?? "0") > 0 && compare(id, was.missed ?? "0") > 0) : [];
      const next = new Set([...ids, ...live]);
      forget((was?.ids ?? []).filter((id) => !next.has(id)));
      const gapAfter = live.length && (stale || !isLive(channelId)) ? last : full.gapAfter;
      setStretches(channelId, { ids: sorted(next), atStart: full.atStart ?? false, atEnd: full.atEnd ?? false, stale, missed: stale ? last : undefined, gapAfter });
      return;
    }
    setStretches(channelId, {
      ids: sorted([...was.ids, ...ids]),
      atStart: where === "before" ? (full.atStart ?? was.atStart) : was.atStart,
      atEnd: where === "after" ? (full.atEnd ?? was.atEnd) : was.atEnd,
      stale: stale || was.stale,
    });
  });
}

export const forget = (ids: Id[]): void => deleteKeys(messages, setMessages, ids);

/** Drop rows at one end until `most` are left. */
export function trim(channelId: Id, side: "old" | "new", most: number): void {
  const stretch = stretches[channelId];
  if (!stretch || stretch.ids.length <= most) return;
  const kept = side === "old" ? stretch.ids.slice(-most) : stretch.ids.slice(0, most);
  const keep = new Set(kept);
  const dropped = stretch.ids.filter((id) => !keep.has(id));
  batch(() => {
    setStretches(channelId, side === "old" ? { ids: kept, atStart: false } : { ids: kept, atEnd: false });
    forget(dropped);
  });
}

/** Forget a channel's history, so that it is loaded again. */
function drop(channelId: Id): void {
  const stretch = stretches[channelId];
  if (!stretch) return;
  const { ids } = stretch;
  batch(() => {
    deleteKeys(stretches, setStretches, [channelId]);
    forget(ids);
  });
}

/** A lost channel gets no events, so its history would have a gap when the user regains access. */
function dropIfLost(channelId: Id): void {
  if (!channels[channelId]) drop(channelId);
}

/** Have a channel's history loaded again. The one on screen stays meanwhile. */
export function outdate(channelId: Id): void {
  const stretch = stretches[channelId];
  if (stretch && viewed.has(channelId)) setStretches(channelId, { stale: true, missed: stretch.ids.at(-1) });
  else drop(channelId);
}

/** Mark a history and the pages on their way as stale. It stays for offline reading. */
export function noteGap(channelId: Id): void {
  gaps.set(channelId, ++events);
  const stretch = stretches[channelId];
  if (stretch) setStretches(channelId, { stale: true, missed: stretch.ids.at(-1) });
}

function change(id: Id, how: (message: Message) => void): void {
  changed.delete(id);
  changed.set(id, ++events);
  if (changed.size > 5000) for (const old of [...changed.keys()].slice(0, 2500)) changed.delete(old);
  if (messages[id]) setMessages(id, produce(how));
}

function remove(channelId: Id, ids: Id[]): void {
  if (viewed.has(channelId)) setChanges((count) => count + 1);
  for (const id of ids) gone.set(id, channelId);
  if (gone.size > 5000) for (const id of [...gone.keys()].slice(0, 2500)) gone.delete(id);
  const lost = new Set(ids);
  batch(() => {
    if (stretches[channelId]) setStretches(channelId, "ids", (all) => all.filter((id) => !lost.has(id)));
    forget(ids);
    setMessages(
      produce((all) => {
        for (const message of Object.values(all)) {
          const to = message.message_reference?.message_id;
          if (to && lost.has(to) && message.referenced_message) message.referenced_message = null;
        }
      }),
    );
  });
}

const same = (a: Emoji, b: Emoji) => (a.id || b.id ? a.id === b.id : a.name === b.name);

interface ReactionEvent {
  message_id: Id;
  user_id: Id;
  emoji: Emoji;
}

function react(d: ReactionEvent, by: 1 | -1): void {
  change(d.message_id, (message) => {
    const list: Reaction[] = (message.reactions ??= []);
    const mine = d.user_id === myId();
    const at = list.findIndex((one) => same(one.emoji, d.emoji));
    const found = list[at];
    if (!found) {
      if (by > 0) list.push({ count: 1, me: mine, emoji: d.emoji });
      return;
    }
    // The person's own reaction was counted at the click.
    if (mine && found.me === by > 0) return;
    found.count += by;
    if (mine) found.me = by > 0;
    if (found.count <= 0) list.splice(at, 1);
  });
}

/** Add or remove the person's own reaction before the server confirms it. */
export function reactAtOnce(messageId: Id, emoji: Emoji, on: boolean): void {
  react({ message_id: messageId, user_id: myId(), emoji }, on ? 1 : -1);
}

const voted = (on: boolean) => (d: { message_id: Id; user_id: Id; answer_id: number; changes_voter_count?: boolean }) =>
  change(d.message_id, ({ poll }) => countVote(poll, d.answer_id, on, d.user_id === myId(), d.changes_voter_count));

/** Replace the person's own votes before the server confirms them. */
export function voteAtOnce(messageId: Id, answerIds: number[]): void {
  change(messageId, ({ poll }) => poll?.answers.forEach(({ answer_id: id }) => countVote(poll, id, answerIds.includes(id), true)));
}

export const reducers: Reducers = {
  READY() {
    // The server may have gone back to earlier data, which have these messages again.
    gone.clear();
    Object.keys(stretches).forEach(outdate);
  },
  MESSAGES_RESTORE(d: { ids: Id[]; channel_id: Id }) {
    for (const id of d.ids) if (isGone(id, d.channel_id)) gone.delete(id);
    setChanges((count) => count + 1);
    outdate(d.channel_id);
  },
  MESSAGE_CREATE(d: Message) {
    const stretch = stretches[d.channel_id];
    if (!stretch?.atEnd) skipped.set(d.channel_id, ++events);
    if (!stretch?.atEnd || isGone(d.id, d.channel_id)) return;
    // An own message arrives twice, as event and as reply. The second adds fields and undoes no event in between.
    const was = messages[d.id];
    put([was?.channel_id === d.channel_id ? { ...d, ...was } : d]);
    if (!stretch.ids.includes(d.id)) {
      if (stretch.stale || !isLive(d.channel_id)) setStretches(d.channel_id, "gapAfter", (id) => id ?? stretch.ids.at(-1) ?? "0");
      setStretches(d.channel_id, "ids", (ids) => sorted([...ids, d.id]));
    }
    if (!viewed.has(d.channel_id)) trim(d.channel_id, "old", UNSEEN);
  },
  MESSAGE_UPDATE(d: Partial<Message> & { id: Id }) {
    const { reactions: _, nonce: __, ...rest } = d;
    // Replies and thread starters hold a copy of the message.
    for (const { id, referenced_message: copy } of Object.values(unwrap(messages))) {
      if (copy?.id === d.id) setMessages(id, "referenced_message", rest);
    }
    change(d.id, (message) => {
      Object.assign(message, rest, d.poll && { poll: withVotes(d.poll, message.poll) });
      // A whole message without the field has lost its role menu.
      if (d.author && !d.reaction_roles) delete message.reaction_roles;
      if (d.author && !d.page) delete message.page;
    });
  },
  MESSAGE_DELETE: (d: { id: Id; channel_id: Id }) => remove(d.channel_id, [d.id]),
  MESSAGE_DELETE_BULK: (d: { ids: Id[]; channel_id: Id }) => remove(d.channel_id, d.ids),
  MESSAGE_POLL_VOTE_ADD: voted(true),
  MESSAGE_POLL_VOTE_REMOVE: voted(false),
  MESSAGE_REACTION_ADD: (d: ReactionEvent) => react(d, 1),
  MESSAGE_REACTION_REMOVE: (d: ReactionEvent) => react(d, -1),
  MESSAGE_REACTION_REMOVE_ALL: (d: { message_id: Id }) => change(d.message_id, (message) => void (message.reactions = [])),
  MESSAGE_REACTION_REMOVE_EMOJI: (d: { message_id: Id; emoji: Emoji }) =>
    change(d.message_id, (message) => {
      message.reactions = (message.reactions ?? []).filter((one) => !same(one.emoji, d.emoji));
    }),
  GUILD_DELETE: () => Object.keys(stretches).forEach(dropIfLost),
  CHANNEL_DELETE: () => Object.keys(stretches).forEach(dropIfLost),
  THREAD_MEMBERS_UPDATE: (d: { id: Id }) => dropIfLost(d.id),
  THREAD_DELETE(d: { id: Id }) {
    drop(d.id);
    change(d.id, (message) => void (message.flags &= ~MessageFlag.HAS_THREAD));
  },
  THREAD_CREATE(d: { id: Id; parent_id: Id }) {
    if (messages[d.id]?.channel_id === d.parent_id) change(d.id, (message) => void (message.flags |= MessageFlag.HAS_THREAD));
  },
};
