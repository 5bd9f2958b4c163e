// The messages of a channel: a part of its history that grows and is trimmed at both ends.
import { createEffect, createMemo, createSelector, createSignal, type JSX, mapArray, on, onCleanup, onMount, Show, untrack } from "solid-js";
import { unwrap } from "solid-js/store";
import * as actions from "../../../actions/messages/messages.ts";
import { isApplePhone } from "../../../core/shell/ios.ts";
import { compare } from "../../../core/api/snowflake.ts";
import type { Channel } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { messages as texts } from "../../../i18n/messages.ts";
import { channels, isLive, hasMessageAccess, may } from "../../../store/guilds/channels.ts";
import { interacting, withEphemeral } from "../../../store/messages/ephemeral.ts";
import { isIdle } from "../../../store/users/idle.ts";
import { stretches, view } from "../../../store/messages/messages.ts";
import { outgoingIn } from "../../../store/messages/outbox.ts";
import { place } from "../../../store/shell/place.ts";
import { hasNews, isBeingRead, isKeptUnread, isNewIn, lastRead, readAgain, readingIs } from "../../../store/notifications/reads.ts";
import { seemsConnected, session } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { oneStopEach } from "../../../ui/inside.ts";
import { say } from "../../../ui/toast.tsx";
import { Invocations } from "../../bots/AnswerHosts.tsx";
import { Anchor, type Scroller } from "./anchor.ts";
import { Announcer } from "./Announcer.tsx";
import { attention } from "./attention.ts";
import { Beginning } from "./Beginning.tsx";
import { dropsFarRows } from "./far.ts";
import { momentumScroller } from "./momentum.ts";
import { News } from "./News.tsx";
import { rowPlaces } from "./places.ts";
import { Row } from "./Row.tsx";
import { nextRows, type Rows } from "./rows.ts";
import { rememberSpot, spotIn } from "./spots.ts";
import { unreadNews } from "./unread.ts";
import styles from "./Timeline.module.css";
import { Waiting } from "./Waiting.tsx";
import { timelines } from "./controls.ts";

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

export function Timeline(props: { channel: Channel; name: string }): JSX.Element {
  const id = props.channel.id;
  let scroller!: HTMLDivElement;
  let content!: HTMLDivElement;
  let feed!: HTMLDivElement;
  const [list, setList] = createSignal<Rows>({ made: [], shown: [] });
  const made = createMemo(() => list().made);
  const shown = createMemo(() => list().shown);
  readAgain(id);
  // New messages stay marked as long as the channel is on screen.
  const [newAfter, setNewAfter] = createSignal(hasNews(props.channel) ? lastRead(props.channel) : null);
  const linked = () => (place().channel === id ? place().message : null);
  const was = linked() ? undefined : spotIn(id);
  /** Whether the channel opens elsewhere than at its end: at the last position, or at the first unread message. */
  let away = !linked() && (was !== undefined || newAfter() !== null);
  const [stuck, setStuck] = createSignal(!away);
  const focused = attention();
  const [failure, setFailure] = createSignal("");
  const isOnline = () => session.connection === "ready";
  // Without a connection, the banner above says what is wrong.
  const trouble = () => isOnline() && failure();
  const [marked, setMarked] = createSignal<string | null>(null);
  const [active, setActive] = createSignal<string | null>(null);
  // Tab stops at the message that had the focus last. If it is gone, Tab stops at the newest one.
  const stop = createMemo(() => (shown().includes(active() ?? "") ? active() : shown().at(-1)));
  const isStop = createSelector(stop);
  const isMarked = createSelector(marked);
  const news = unreadNews(id, newAfter);
  const unseen = createMemo(() => hasNews(channels[id] ?? props.channel));
  const readable = () => hasMessageAccess(channels[id]) && may(channels[id], "READ_MESSAGE_HISTORY");

  const stretch = () => stretches[id];
  /** The newest loaded message before any gap. A read mark for it covers nothing that could not be seen. */
  const lastLoaded = () => stretch()?.gapAfter ?? stretch()?.ids.at(-1);
  const endsEarly = () => compare(stretch()?.ids.at(-1) ?? id, channels[id]?.last_message_id ?? "0") < 0;
  const isAfterGap = createSelector(() => {
    const gap = stretch()?.gapAfter;
    return gap && (!seemsConnected() || failure()) && stretch()?.ids.find((key) => compare(key, gap) > 0);
  });
  /** The end of the cached messages, while it is in view and the rest has yet to load. */
  const [cachedEnd, setCachedEnd] = createSignal<string>();
  const keys = createMemo(() => {
    const pending = stretch() && !stretch()?.atEnd ? [] : outgoingIn(id).map((one) => `~${one.nonce}`);
    // IDs are replaced as a whole, so nothing has to watch each of them.
    return [...withEphemeral(id, unwrap(stretch()?.ids ?? []), stretch()), ...pending];
  });
  const places = rowPlaces(id, made, newAfter);
  const [atFirst, setAtFirst] = createSignal(false);
  // The bar stays until the channel is read. If the reader was at its end, it stays until they know the first one too.
  const [knows, setKnows] = createSignal(false);
  const look = () => {
    const first = places.first();
    const row = first ? rowOf(first) : null;
    const view = scroller.getBoundingClientRect();
    const top = row?.getBoundingClientRect().top ?? Infinity;
    setAtFirst(top >= view.top && top < view.bottom);
    if (atFirst()) setKnows(true);
    if (cachedEnd() && !anchor.atEnd()) setCachedEnd();
  };

  let found: HTMLElement | null = null;
  /** Return the element of a row. Most calls ask for the same row as the last one. */
  const rowOf = (key: string) =>
    found?.dataset.key === key && found.parentNode === feed ? found : (found = feed.querySelector<HTMLElement>(`:scope > [data-key="${key}"]`));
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
  /** Show what is loaded: long pages in parts, unless somebody waits for their rows. */
  const follow = (atOnce = false) => {
    cancelAnimationFrame(frame);
    frame = 0;
    if (!content.isConnected) return;
    const wanted = keys();
    const first = !shown().length;
    // Somebody who sees the end of the list waits for the next rows.
    const calm = !first && scroller.scrollTop > scroller.clientHeight / 2 && !anchor.atEnd();
    const ahead = calm && (making || wanted.length - made().length > PART);
    const next = atOnce ? { made: wanted, shown: wanted } : ahead ? nextRows(list(), wanted, MADE, SHOWN) : nextRows(list(), wanted, 0, first ? FIRST : PART);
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
    if (!now || now.stale || failure() || frame || !isOnline()) return;
    // A list without its first rows seems to be at the top, so each visit would load another page.
    if (!shown().length && keys().length) return;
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
    if (!anchor.hold(messageId)) return void say(texts.timeline.gone, true);
    stickAtEnd();
    setMarked(messageId);
    setTimeout(() => setMarked((was) => (was === messageId ? null : was)), 2500);
    if (focus) rowOf(messageId)?.querySelector<HTMLElement>("article")?.focus({ preventScroll: true });
  };

  /** Go to the first unread message, wherever it is. */
  const toFirstNew = async (focus = true) => {
    await guard(news.load());
    const first = news.first();
    if (first) await jump(first, focus);
  };

  /** Scroll to where the reader left, or to the first unread message. Return whether that row is loaded. */
  const restore = () => (was ? anchor.putBack(was) : anchor.hold(news.first() ?? "", 0.2));

  /** Show the cached messages without waiting for the server. */
  const showCached = async () => {
    await followed();
    if (!away || !content.isConnected) return;
    const isRestored = restore();
    if (!isRestored && (was || !anchor.hold(shown().at(-1) ?? ""))) return;
    if (isRestored && !isOnline() && !endsEarly() && !stretch()?.gapAfter) {
      away = false;
      stickAtEnd();
    } else if (stretch()?.atEnd && anchor.atEnd()) setCachedEnd(lastLoaded());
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
    if (!content.isConnected || failure()) return;
    away = false;
    setCachedEnd();
    if (stretch()?.stale) load();
    if (!restore()) return void present();
    stickAtEnd();
    look();
  };

  const markRead = () => {
    setNewAfter(null);
    actions.read(id);
  };

  const present = async () => {
    away = false;
    if (!stretch()?.atEnd) await guard(actions.present(id));
    await followed();
    anchor.toEnd();
    setStuck(true);
  };

  onMount(() => {
    position = isApplePhone(navigator.userAgent, navigator.maxTouchPoints) ? momentumScroller(scroller, content) : scroller;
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
    view(id);
    onCleanup(oneStopEach(feed));
    rememberSpot(id, anchor, () => away);
    timelines.set(id, {
      scrollPage(step) {
        anchor.release();
        scroller.scrollBy(0, step * scroller.clientHeight * PAGE_FRACTION);
        anchor.scrolled();
      },
      jumpToPresent: present,
      jumpToUnread: async () => (newAfter() ? toFirstNew(false) : undefined),
    });
    readingIs(id, () => stuck() && focused() && !isIdle());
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
          void present();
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
          if (message) void jump(message);
        },
      ),
    );
    createEffect(() => {
      const channel = channels[id];
      if (!channel || isKeptUnread(id) || !focused() || isIdle() || !stretch()?.atEnd) return;
      // The channel's newest ID may be that of a deleted message, which only a current history can tell.
      const isCurrent = isOnline() && isLive(id) && !stretch()?.stale;
      const seen = !stuck() ? cachedEnd() : isCurrent ? channel.last_message_id : lastLoaded();
      if (!isNewIn(channel, seen)) return;
      // The messages can arrive before their unread mark.
      if (!isLive(id) && !untrack(newAfter)) {
        setNewAfter(lastRead(channel));
        queueMicrotask(look);
      }
      actions.read(id, seen);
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

  const allRows = createMemo(
    mapArray(made, (key) => {
      const at = places.of(key);
      return (
        <Row
          key={key}
          channel={props.channel}
          place={at()}
          afterGap={isAfterGap(key)}
          marked={isMarked(key)}
          last={isStop(key)}
          onFocus={() => setActive(key)}
          onJump={jump}
        />
      );
    }),
  );
  const visible = createMemo(() => {
    const from = made().indexOf(shown()[0] ?? "");
    return allRows().slice(from, from + shown().length);
  });

  const release = () => anchor.release();
  const move = (event: KeyboardEvent) => {
    release();
    const at = shown().indexOf(active() ?? shown().at(-1) ?? "");
    const to = event.key === "ArrowUp" ? at - 1 : event.key === "ArrowDown" ? at + 1 : -1;
    if (!(event.target as HTMLElement).matches("article") || to < 0 || to >= shown().length) return;
    event.preventDefault();
    rowOf(shown()[to] as string)?.querySelector<HTMLElement>("article")?.focus();
  };

  return (
    <div class={styles.frame}>
      <News
        after={unseen() || !knows() ? newAfter() : null}
        count={news.count()}
        counted={news.counted()}
        atFirst={atFirst()}
        onFirst={() => void toFirstNew()}
        onLatest={() => void present()}
        onRead={markRead}
      />
      <div
        ref={scroller}
        class={styles.scroller}
        data-timeline={id}
        onScroll={() => {
          anchor.scrolled();
          setStuck(anchor.stuck);
          fill();
          look();
        }}
        onWheel={release}
        onPointerDown={release}
        onTouchStart={release}
        onKeyDown={move}
      >
        <div ref={content} class={styles.content}>
          <Show when={!readable()}>
            <p class={styles.note}>{texts.timeline.noHistory}</p>
          </Show>
          <Show when={stretch()?.atStart}>
            <Beginning channel={props.channel} name={props.name} />
          </Show>
          <Show when={stretch() && !stretch()?.atStart}>
            <Waiting rows={4} offline={!seemsConnected()} failed={Boolean(failure())} />
          </Show>
          <Show when={!stretch() && readable() && !trouble()}>
            <Waiting rows={8} offline={!seemsConnected()} />
          </Show>
          <div
            ref={feed}
            role={shown().length ? "feed" : undefined}
            aria-label={shown().length ? texts.timeline.label({ name: props.name }) : undefined}
            aria-busy={shown().length ? !stretch() : undefined}
          >
            {visible()}
          </div>
          <Show when={!seemsConnected() && stretch() && !stretch()?.gapAfter && endsEarly()}>
            <p class={styles.note}>{texts.timeline.newerMissing}</p>
          </Show>
          <Show when={interacting()}>
            <Invocations channelId={id} atEnd={stuck()} onRun={() => void present()} />
          </Show>
        </div>
      </div>
      <Show when={trouble()}>
        <p class={styles.failure} role="alert">
          {trouble()} <Button onClick={() => (load(), fill())}>{common.tryAgain}</Button>
        </p>
      </Show>
      <Show when={!stuck() && !cachedEnd() && stretch() && shown().length > 0}>
        <button type="button" class={styles.present} onClick={() => void present()}>
          <Icon name="down" size={18} />
          <Show when={!stretch()?.atEnd}>
            <span class="soft">{texts.timeline.old}</span>
          </Show>
          {texts.timeline.toLatest}
        </button>
      </Show>
      <Announcer channelId={id} guildId={props.channel.guild_id} />
    </div>
  );
}
