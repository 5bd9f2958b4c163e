// One visit to a timeline: it loads messages, keeps the reader's place, and marks messages as read.
import { type Accessor, createComputed, createEffect, createMemo, createSignal, on, onCleanup, onMount, untrack } from "solid-js";
import { unwrap } from "solid-js/store";
import * as actions from "../../../actions/messages/messages.ts";
import { compare } from "../../../core/api/snowflake.ts";
import type { Channel } from "../../../core/api/types.ts";
import { messages as texts } from "../../../i18n/messages.ts";
import { channels, isLive, hasMessageAccess, may } from "../../../store/guilds/channels.ts";
import { withEphemeral } from "../../../store/messages/ephemeral.ts";
import { stretches, view } from "../../../store/messages/messages.ts";
import { outgoingIn } from "../../../store/messages/outbox.ts";
import { place } from "../../../store/shell/place.ts";
import { isBeingRead, isKeptUnread, isNewIn, lastRead, readAgain, readingIs } from "../../../store/notifications/reads.ts";
import { seemsConnected, session } from "../../../store/users/session.ts";
import { say } from "../../../ui/toast.tsx";
import { withoutHidden } from "../undo.ts";
import { Anchor, type Scroller, type Spot } from "./anchor.ts";
import { attention } from "./attention.ts";
import { markChannelAsRead } from "../../notifications/reading.ts";
import { type Backlog, followBacklog, onReadElsewhere, onRewind } from "./backlog.ts";
import { dropsFarRows } from "./far.ts";
import { hasUnread, newestIn, opensAtStart, visibleRows } from "./progress.ts";
import { nextRows, type Rows } from "./rows.ts";
import { isReturning, rememberSpot, spotIn, takeReturn } from "./spots.ts";
import { unreadNews } from "./unread.ts";
import { timelines } from "./controls.ts";
import { isCatchingUp } from "../../../store/notifications/catchUp.ts";
import { followMove } from "../moves/follow.ts";
import { isLocked } from "./places.ts";

/** Rows that one frame makes at each end, before another frame shows them. */
const MADE = 5;
/** Rows that one frame shows if they were made before: a whole page. Each addition also moves the rows that are there. */
const SHOWN = 60;
/** Rows that one frame makes and shows if the reader waits for them: a third of a page. */
const PART = 17;
/** Rows in the first frame of a channel: about what fills the screen of a phone. */
const FIRST = 10;
/** Page Up and Page Down leave a few lines of the last page in view. */
const PAGE_FRACTION = 0.85;
/** Room above a post's first message for the longest title. */
const TITLE_PX = 200;

/** The parts of a timeline that outlive a visit. */
interface Surface {
  list: Accessor<Rows>;
  setList: (rows: Rows) => void;
  made: Accessor<string[]>;
  shown: Accessor<string[]>;
  /** The row with the unread divider. */
  firstNew: Accessor<string | null>;
  /** Available once the timeline is mounted. */
  elements: () => { scroller: HTMLElement; content: HTMLElement; feed: HTMLElement; position: Scroller };
}

export type Visit = ReturnType<typeof createVisit>;

/** Start a visit, which ends with the calling scope. */
export function createVisit(opened: Channel, { list, setList, made, shown, firstNew, elements }: Surface) {
  const { id } = opened;
  let scroller: HTMLElement;
  let content: HTMLElement;
  let feed: HTMLElement;
  // A late response must not scroll the next visit.
  let hasEnded = false;
  onCleanup(() => (hasEnded = true));
  readAgain(id);
  // A review starts at the first unread message, and leaves the read mark to its caller.
  const isReview = isCatchingUp();
  const linked = () => (!isReview && place().channel === id ? place().message : null);
  const returned = takeReturn(id);
  const opensAtLink = returned === undefined && linked() !== null;
  /** The top of a post, whose first message has the post's ID. */
  const start: Spot | undefined = !isReview && !opensAtLink && opensAtStart(opened) ? { key: id, under: TITLE_PX } : undefined;
  // New messages stay marked as long as the channel is on screen. Where everything is new, a mark says nothing.
  const [newAfter, setNewAfter] = createSignal(hasUnread(opened) && !start ? lastRead(opened) : null);
  let was = isReview || opensAtLink || returned === null ? undefined : (returned ?? spotIn(id) ?? start);
  /** Whether the channel opens elsewhere than at its end: at the last position, or at the first unread message. */
  let away = !opensAtLink && (was !== undefined || newAfter() !== null);
  const [stuck, setStuck] = createSignal(!away);
  const focused = isReview ? () => false : attention();
  /** Whether the view may have passed unread messages by itself. Being at the end then doesn't mean that they are read. */
  const [hasJumped, setHasJumped] = createSignal(opensAtLink);
  /** Whether that has left the first new message out of view. */
  const [hasSkipped, setHasSkipped] = createSignal(false);
  const followsEnd = () => stuck() && !hasJumped();
  /** Whether the rows on screen are those that the reader came for, and not a step on the way there. */
  let isPlaced = !away && !opensAtLink;
  let backlog: Backlog | undefined;
  const [failure, setFailure] = createSignal("");
  const isOnline = () => session.connection === "ready" && !session.isSilent;
  // Without a connection, the banner above says what is wrong.
  const trouble = () => isOnline() && failure();
  const [marked, setMarked] = createSignal<string | null>(null);
  const [active, setActive] = createSignal<string | null>(null);
  /** A run of locked messages shows only its first row. */
  const isStop = (key: string, index: number, all: string[]) => !isLocked(key) || !isLocked(all[index - 1] ?? "");
  // Tab stops at the message that had the focus last. If it is gone, Tab stops at the newest one.
  const stop = createMemo(() => (shown().includes(active() ?? "") ? active() : shown().findLast(isStop)));
  const news = unreadNews(id, newAfter);
  const unseen = createMemo(() => hasUnread(channels[id] ?? opened));
  const newest = createMemo(() => newestIn(channels[id] ?? opened));
  const readable = () => hasMessageAccess(channels[id]) && may(channels[id], "READ_MESSAGE_HISTORY");

  const stretch = () => stretches[id];
  const isCurrent = () => isOnline() && isLive(id) && !stretch()?.stale;
  /** The newest loaded message before any gap. A read mark for it covers nothing that could not be seen. */
  const lastLoaded = () => stretch()?.gapAfter ?? stretch()?.ids.at(-1);
  const endsEarly = () => compare(stretch()?.ids.at(-1) ?? id, channels[id]?.last_message_id ?? "0") < 0;
  const afterGap = createMemo(() => {
    const gap = stretch()?.gapAfter;
    return gap && (!seemsConnected() || failure()) && stretch()?.ids.find((key) => compare(key, gap) > 0);
  });
  /** The end of the cached messages, while it is in view and the rest has yet to load. */
  const [cachedEnd, setCachedEnd] = createSignal<string>();
  const keys = createMemo(() => {
    const pending = stretch() && !stretch()?.atEnd ? [] : outgoingIn(id).map((one) => `~${one.nonce}`);
    // IDs are replaced as a whole, so nothing has to watch each of them.
    return [...withEphemeral(id, withoutHidden(unwrap(stretch()?.ids ?? [])), stretch()), ...pending];
  });
  const [atFirst, setAtFirst] = createSignal(false);
  // The bar stays until the channel is read. If the reader was at its end, it stays until they know the first one too.
  const [knows, setKnows] = createSignal(false);
  const visibleIds = () => (isPlaced ? visibleRows(scroller).map((row) => row.dataset.key ?? "") : []);
  /** Return whether the reader has all unread messages on screen. */
  const showsAllUnread = () => {
    const now = stretch();
    if (!now?.atEnd || !stuck() || !focused()) return false;
    const first = now.ids.findIndex((key) => isNewIn(opened, key));
    return (first > 0 || now.atStart) && visibleIds().includes(now.ids[first] ?? "");
  };
  const checkJump = () => {
    if (!hasJumped()) return void setHasSkipped(false);
    // Rows follow the store one step later.
    if (!isPlaced || making || shown().at(-1) !== keys().at(-1)) return;
    if (isCurrent() && (!unseen() || showsAllUnread())) setHasJumped(false);
    setHasSkipped(hasJumped() && !atFirst());
  };
  const look = () => {
    if (hasEnded) return;
    const first = firstNew();
    const row = first ? rowOf(first) : null;
    const view = scroller.getBoundingClientRect();
    const top = row?.getBoundingClientRect().top ?? Infinity;
    setAtFirst(top >= view.top && top < view.bottom);
    if (atFirst()) setKnows(true);
    if (cachedEnd() && !anchor.atEnd()) setCachedEnd();
    backlog?.sample();
    checkJump();
  };

  let found: HTMLElement | null = null;
  /** Return the element of a row. Most calls ask for the same row as the last one. */
  const rowOf = (key: string) =>
    found?.dataset.key === key && found.parentNode === feed
      ? found
      : (found = feed.querySelector<HTMLElement>(`:scope > [data-key="${key}"]`));
  const rowAt = (index: number) => feed.children[index] as HTMLElement | undefined;
  let anchor: Anchor;
  /** The scroll position, including corrections that wait for the end of a flick. */
  let position: Scroller;

  /** Whether rows of a long page wait to be shown. */
  let making = false;

  const change = (next: Rows) => {
    const before = shown();
    if (making && next.shown.length === before.length && next.shown.every((key, i) => key === before[i])) {
      setList({ made: next.made, shown: before });
      anchor.settle();
      return;
    }
    anchor.change(() => setList(next));
    setStuck(anchor.stuck);
    queueMicrotask(fill);
    queueMicrotask(look);
  };

  const dropSoon = dropsFarRows(id, () => position);
  let frame = 0;
  let hasFollowed = false;
  /** Show what is loaded: long pages in parts, unless somebody waits for their rows. */
  const follow = (atOnce = false) => {
    cancelAnimationFrame(frame);
    frame = 0;
    if (hasEnded || !content.isConnected) return;
    const wanted = keys();
    const first = !shown().length;
    // The rows of the last visit must be current before they are painted.
    atOnce ||= !first && !hasFollowed;
    hasFollowed = true;
    // Somebody who sees the end of the list waits for the next rows.
    const calm = !first && !atOnce && scroller.scrollTop > scroller.clientHeight / 2 && !anchor.atEnd();
    const ahead = calm && (making || wanted.length - made().length > PART);
    const next = atOnce
      ? { made: wanted, shown: wanted }
      : ahead
        ? nextRows(list(), wanted, MADE, SHOWN)
        : nextRows(list(), wanted, 0, first ? FIRST : PART);
    making = next.shown.length < wanted.length;
    change(next);
    dropSoon();
    if (!making) return;
    const goOn = () => follow();
    // The next callback runs before the first rows are painted, the one after it behind them.
    frame = requestAnimationFrame(first ? () => (frame = requestAnimationFrame(goOn)) : goOn);
  };
  /** Wait until a row that was just loaded can be shown. */
  const followed = async () => {
    // The list follows the store one step later.
    await Promise.resolve();
    await Promise.resolve();
    if (frame) follow(true);
  };

  const guard = async (work: Promise<void>) => {
    try {
      await work;
      setFailure("");
    } catch (error) {
      setFailure(error instanceof Error ? error.message : String(error));
    }
  };

  /** Load more near the ends of the loaded part, and drop rows that are far away. */
  const fill = () => {
    const now = stretch();
    if (hasEnded || !now || now.stale || failure() || frame || !isOnline()) return;
    // A list without its first rows seems to be at the top, so each visit would load another page.
    if (!hasFollowed || (!shown().length && keys().length)) return;
    const above = position.scrollTop;
    const under = position.scrollHeight - scroller.clientHeight - above;
    // Somebody who scrolls will need the next page soon.
    const near = scroller.clientHeight * (anchor.stuck ? 1.5 : 2.5);
    if (!now.atStart && above < near) void guard(actions.older(id));
    if (!now.atEnd && under < near) void guard(actions.later(id));
    dropSoon();
  };

  const load = () => {
    setFailure("");
    if (readable()) void (away ? untrack(arrive) : guard(actions.open(id)));
  };

  /** Follow the end if it is in view. A list that fits on the screen sends no scroll event to say so. */
  const stickAtEnd = () => {
    if (stretch()?.atEnd && anchor.atEnd()) anchor.toEnd();
    setStuck(anchor.stuck);
  };

  const jump = async (messageId: string, focus = true) => {
    try {
      await actions.around(id, messageId);
    } catch (error) {
      say(error instanceof Error ? error.message : String(error), true);
      return;
    }
    await followed();
    if (hasEnded) return;
    if (!anchor.hold(messageId)) {
      if (!(await followMove(opened.guild_id, id, messageId))) say(texts.timeline.gone, true);
      return;
    }
    stickAtEnd();
    setMarked(messageId);
    setTimeout(() => setMarked((was) => (was === messageId ? null : was)), 2500);
    if (focus) rowOf(messageId)?.querySelector<HTMLElement>("article")?.focus({ preventScroll: true });
  };

  const followLink = async (messageId: string) => {
    setHasJumped(true);
    isPlaced = false;
    await jump(messageId);
    if (hasEnded) return;
    isPlaced = true;
    look();
    backlog?.save();
  };

  /** Go to the first unread message, wherever it is. */
  const toFirstNew = async (focus = true) => {
    await guard(news.load());
    const first = news.first();
    if (first) await jump(first, focus);
  };

  /** Scroll to where the reader left, or to the first unread message. Return whether that row is loaded. */
  const restore = () => {
    if (!was) return anchor.hold(news.first() ?? "", 0.2);
    // A post's first message may have been deleted.
    const hasLostStart = was === start && stretch()?.atStart;
    return anchor.putBack(hasLostStart ? { ...was, key: shown()[0] ?? "" } : was);
  };

  /** Show the cached messages without waiting for the server. */
  const showCached = async () => {
    await followed();
    if (!away || hasEnded || !content.isConnected) return;
    const isRestored = restore();
    if (!isRestored && (was || !anchor.hold(shown().at(-1) ?? ""))) return;
    if (isRestored && !isOnline() && !endsEarly() && !stretch()?.gapAfter) {
      away = false;
      stickAtEnd();
    } else if (stretch()?.atEnd && anchor.atEnd()) setCachedEnd(lastLoaded());
    isPlaced = true;
    look();
  };

  let arriving = false;
  /** Load and show the place where the channel opens. After a failure, this is still to do. */
  const arrive = async () => {
    if (arriving) return;
    arriving = true;
    const target = was?.key ?? newAfter();
    if (target) await guard(actions.around(id, target));
    await followed();
    arriving = false;
    if (hasEnded || !content.isConnected || failure()) return;
    away = false;
    setCachedEnd();
    if (stretch()?.stale) load();
    if (!restore()) return void present();
    stickAtEnd();
    isPlaced = true;
    look();
  };

  const markRead = () => {
    setNewAfter(null);
    markChannelAsRead(id);
  };

  const showEnd = async () => {
    away = false;
    if (!stretch()?.atEnd) await guard(actions.present(id));
    await followed();
    if (hasEnded) return;
    anchor.toEnd();
    isPlaced = true;
    setStuck(true);
  };

  const present = async () => {
    await showEnd();
    if (!hasEnded) setHasJumped(false);
  };

  /** Show the author's new message. The unread ones that this passes stay unread. */
  const showPosted = async () => {
    backlog?.save();
    if (followsEnd() || !unseen()) return present();
    setHasJumped(true);
    await showEnd();
    look();
  };

  const returnTo = (spot: Spot | null) => {
    if (!spot && !unseen()) return void present();
    // The reader was at the end, which is now above the unread messages.
    if (!spot) setNewAfter(lastRead(channels[id] ?? opened));
    was = spot ?? undefined;
    away = true;
    isPlaced = false;
    void showCached();
    if (isOnline()) load();
  };

  onMount(() => {
    ({ scroller, content, feed, position } = elements());
    anchor = new Anchor(
      {
        count: () => feed.childElementCount,
        key: (index) => rowAt(index)?.dataset.key ?? "",
        top: (index) => rowAt(index)?.offsetTop ?? 0,
        topOf: (key) => rowOf(key)?.offsetTop,
      },
      position,
      () => stretch()?.atEnd ?? true,
    );
    anchor.stuck = !away;
    // The last visit's position could pass for a scroll to the end.
    if (away && shown().length) position.scrollTop = 0;
    view(id);
    // Its last mark is saved before the spot is, because a scope disposes of its effects first.
    backlog = followBacklog(channels[id] ?? opened, () => !followsEnd() && focused(), visibleIds);
    // The view follows the end even while nobody reads along. An effect could run after the one that marks it as read.
    createComputed(
      on(newest, (key) => isNewIn(opened, key) && stuck() && !(isCurrent() && focused()) && setHasJumped(true), { defer: true }),
    );
    // Undo and "Mark unread" put a backlog above the view. After a new session, nothing else says that it was deliberate.
    onRewind(channels[id] ?? opened, () => setHasJumped(true));
    createEffect(on([hasJumped, unseen, focused, isCurrent], () => hasJumped() && queueMicrotask(look)));
    onReadElsewhere(channels[id] ?? opened, (mark) => {
      setNewAfter(mark);
      queueMicrotask(look);
    });
    if (!isReview) rememberSpot(id, anchor, () => away, returnTo);
    timelines.set(id, {
      scrollPage(step) {
        anchor.release();
        scroller.scrollBy(0, step * scroller.clientHeight * PAGE_FRACTION);
        anchor.scrolled();
      },
      jumpToPresent: present,
      jumpToUnread: async () => (newAfter() ? toFirstNew(false) : undefined),
    });
    readingIs(id, () => followsEnd() && focused());
    const sizes = new ResizeObserver(() => {
      anchor.settle();
      if (!away && !making && !anchor.stuck && scroller.clientHeight) stickAtEnd();
    });
    sizes.observe(content);
    sizes.observe(scroller);
    onCleanup(() => {
      sizes.disconnect();
      timelines.delete(id);
      readingIs(id, null);
      view(id, false);
    });
    // Posting shows the new message.
    createEffect(
      on(
        () => outgoingIn(id).at(-1)?.nonce,
        (nonce, before) => {
          if (!nonce || nonce === before) return;
          setKnows(true);
          void showPosted();
        },
        { defer: true },
      ),
    );
    createEffect(on(keys, () => queueMicrotask(() => frame || follow())));
    onCleanup(() => cancelAnimationFrame(frame));
    if (away && stretch()) void showCached();
    createEffect(() => {
      if (!isOnline() || !readable()) return;
      setFailure("");
      if (!stretch() || stretch()?.stale || away) load();
      else untrack(fill);
    });
    createEffect(
      on(
        linked,
        (message) => {
          if (message && !isReturning(id)) void followLink(message);
        },
        { defer: !opensAtLink },
      ),
    );
    createEffect(() => {
      const channel = channels[id];
      if (!channel || isKeptUnread(id) || hasJumped() || !focused() || !stretch()?.atEnd) return;
      // The channel's newest ID may be that of a deleted message, which only a current history can tell.
      const seen = !stuck() ? cachedEnd() : isCurrent() ? newest() : lastLoaded();
      if (isNewIn(channel, seen)) actions.read(id, seen);
    });
    // Mark what comes while the person is elsewhere, and what somebody marked as unread here or on another device.
    createEffect(
      on(
        () => [unseen(), isKeptUnread(id)] as const,
        ([fresh, kept], before) => {
          const channel = channels[id];
          // A delayed unread mark arrives after the channel has opened, but before its events do.
          const isLate = !isLive(id);
          if (channel && ((fresh && before?.[0] === false && (isLate || !isBeingRead(id))) || (kept && before?.[1] === false))) {
            setNewAfter(lastRead(channel));
            setKnows(false);
            if (isLate) queueMicrotask(look);
          } else if (!fresh && before?.[0] && !isBeingRead(id)) setKnows(true);
        },
      ),
    );
  });

  const release = () => anchor.release();
  const move = (event: KeyboardEvent) => {
    release();
    const stops = shown().filter(isStop);
    const at = stops.indexOf(active() ?? stops.at(-1) ?? "");
    const to = event.key === "ArrowUp" ? at - 1 : event.key === "ArrowDown" ? at + 1 : -1;
    if (!(event.target as HTMLElement).matches("article") || to < 0 || to >= stops.length) return;
    event.preventDefault();
    rowOf(stops[to] as string)
      ?.querySelector<HTMLElement>("article")
      ?.focus();
  };

  const onScroll = () => {
    if (hasEnded) return;
    anchor.scrolled();
    setStuck(anchor.stuck);
    fill();
    look();
  };
  const retry = () => {
    load();
    fill();
  };
  const barAfter = () => (!isReview && (unseen() || !knows()) ? newAfter() : null);

  return {
    news,
    newAfter,
    barAfter,
    atFirst,
    hasSkipped: () => hasSkipped() && hasJumped(),
    stuck,
    cachedEnd,
    endsEarly,
    readable,
    failure,
    trouble,
    marked,
    stop,
    afterGap,
    setActive,
    jump,
    toFirstNew,
    present,
    markRead,
    retry,
    release,
    move,
    onScroll,
  };
}
