// Moves the read mark along while somebody reads a backlog, so that any device continues there.
import { type Accessor, createComputed, createEffect, createMemo, on, onCleanup, untrack } from "solid-js";
import { read } from "../../../actions/messages/messages.ts";
import { flushMarks, unconfirmed } from "../../../actions/notifications/readMarks.ts";
import { compare } from "../../../core/api/snowflake.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { isKeptUnread, isNewIn, lastRead } from "../../../store/notifications/reads.ts";
import { session } from "../../../store/users/session.ts";
import { hasUnread, trackProgress } from "./progress.ts";

/** The mark moves at most this often. A shorter visit, such as passing through a channel, reads nothing. */
const SAVE_INTERVAL_MS = 1000;

export interface Backlog {
  /** Note the messages on screen. This sends nothing. */
  sample: () => void;
  /** Mark the noted messages as read. */
  save: () => void;
}

/** Follow a reader until the calling scope ends. `visibleIds` returns the messages on screen. */
export function followBacklog(channel: Channel, isReading: Accessor<boolean>, visibleIds: () => Id[]): Backlog {
  const isActive = createMemo(() => hasUnread(channel) && !isKeptUnread(channel.id) && isReading());
  let track = trackProgress(channel);
  let mark = lastRead(channel);
  let seen: Id | undefined;

  /** "Mark unread", here or on another device, takes back what was seen before. */
  function forgetIfUnread(): void {
    if (isKeptUnread(channel.id) || compare(lastRead(channel), mark) < 0) {
      track = trackProgress(channel);
      seen = undefined;
    }
    mark = lastRead(channel);
  }

  function sample(): void {
    forgetIfUnread();
    // The memo can lag behind a page that is being hidden.
    if (isActive() && isReading()) seen = track(visibleIds());
  }

  function save(): boolean {
    forgetIfUnread();
    if (session.phase !== "in" || !isNewIn(channel, seen)) return false;
    read(channel.id, seen);
    mark = lastRead(channel);
    return true;
  }

  createEffect(() => {
    if (!isActive()) return;
    let hasStayed = false;
    const timer = setInterval(() => {
      hasStayed = true;
      sample();
      save();
    }, SAVE_INTERVAL_MS);
    onCleanup(() => {
      clearInterval(timer);
      untrack(forgetIfUnread);
      // A hidden page may be frozen before its next timer.
      if (hasStayed && untrack(save) && document.hidden) void flushMarks();
    });
  });
  return { sample: () => untrack(sample), save: () => void untrack(save) };
}

/** Call `notify` when read messages become unread again, before any effect could mark them as read. */
export function onRewind(channel: Channel, notify: () => void): void {
  const mark = createMemo(() => lastRead(channel));
  createComputed(on(mark, (now, before) => before && compare(now, before) < 0 && notify()));
}

/** Call `follow` with the new mark when another device or tab reads a part of the backlog. */
export function onReadElsewhere(channel: Channel, follow: (mark: Id) => void): void {
  const mark = createMemo(() => lastRead(channel));
  createEffect(
    on(mark, (now, before) => {
      const isOwn = unconfirmed.get(channel.id)?.message_id === now;
      if (before && compare(now, before) > 0 && !isOwn && hasUnread(channel)) follow(now);
    }),
  );
}
