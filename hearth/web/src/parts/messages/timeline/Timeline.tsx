// The messages of a channel: a part of its history that grows and is trimmed at both ends.
import { createEffect, createMemo, createSelector, createSignal, type JSX, mapArray, on, onCleanup, onMount, Show, untrack } from "solid-js";
import { isApplePhone } from "../../../core/shell/ios.ts";
import type { Channel } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { messages as texts } from "../../../i18n/messages.ts";
import { isPost } from "../../../store/guilds/channels.ts";
import { interacting } from "../../../store/messages/ephemeral.ts";
import { HISTORY_END, placesAfterLoss } from "../../../store/messages/losses.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { seemsConnected } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { oneStopEach } from "../../../ui/inside.ts";
import { useShown } from "../../../ui/keepAlive.tsx";
import { Invocations } from "../../bots/AnswerHosts.tsx";
import { AnswerMark } from "../answers/AnswerMark.tsx";
import { reactOnDoubleTap } from "../reactions/doubleTap.ts";
import type { Scroller } from "./anchor.ts";
import { Announcer } from "./Announcer.tsx";
import { Beginning } from "./Beginning.tsx";
import { momentumScroller } from "./momentum.ts";
import { News } from "./News.tsx";
import { rowPlaces } from "./places.ts";
import { Row } from "./Row.tsx";
import type { Rows } from "./rows.ts";
import styles from "./Timeline.module.css";
import { Waiting } from "./Waiting.tsx";
import { trackUsedRows } from "./usedRows.ts";
import { createVisit, type Visit } from "./visit.ts";

/** A hidden timeline keeps only its rows. Everything that it does belongs to a visit, which ends when it is hidden. */
export function Timeline(props: { channel: Channel; name: string }): JSX.Element {
  const id = props.channel.id;
  let scroller!: HTMLDivElement;
  let content!: HTMLDivElement;
  let feed!: HTMLDivElement;
  const [list, setList] = createSignal<Rows>({ made: [], shown: [] });
  const made = createMemo(() => list().made);
  const shown = createMemo(() => list().shown);
  const stretch = () => stretches[id];
  const isShown = useShown();
  let position: Scroller;

  onMount(() => {
    position = isApplePhone(navigator.userAgent, navigator.maxTouchPoints) ? momentumScroller(scroller, content) : scroller;
    onCleanup(oneStopEach(feed));
    reactOnDoubleTap(scroller);
    const takeUsedRows = trackUsedRows(feed);
    // The next visit renders these rows again, in their initial state.
    const dropUsedRows = () => {
      const used = takeUsedRows();
      const isUnused = (key: string) => !used.has(key);
      if (used.size) setList({ made: made().filter(isUnused), shown: shown().filter(isUnused) });
    };
    createEffect(on(isShown, (now) => now || dropUsedRows()));
  });

  const surface = { list, setList, made, shown, firstNew: (): string | null => places.first(), elements: () => ({ scroller, content, feed, position }) };
  const visit = createMemo<Visit>((last) => (isShown() || !last ? untrack(() => createVisit(props.channel, surface)) : last));
  const places = rowPlaces(id, made, createMemo(() => visit().newAfter()));
  const isStop = createSelector(() => visit().stop());
  const isMarked = createSelector(() => visit().marked());
  const isAfterGap = createSelector(() => visit().afterGap());
  const afterLoss = createMemo(() => placesAfterLoss(id));
  const release = () => visit().release();

  const allRows = createMemo(
    mapArray(made, (key) => {
      const at = places.of(key);
      return (
        <Row
          key={key}
          channel={props.channel}
          place={at()}
          afterGap={isAfterGap(key)}
          afterLoss={afterLoss().includes(key)}
          afterMoved={key === id && made().indexOf(key) > 0}
          marked={isMarked(key)}
          last={isStop(key)}
          onFocus={() => visit().setActive(key)}
          onJump={(messageId) => void visit().jump(messageId)}
        />
      );
    }),
  );
  const visible = createMemo(() => {
    const from = made().indexOf(shown()[0] ?? "");
    return allRows().slice(from, from + shown().length);
  });

  return (
    <div class={styles.frame}>
      <News
        after={visit().barAfter()}
        count={visit().news.count()}
        counted={visit().news.counted()}
        atFirst={visit().atFirst()}
        hasSkipped={visit().hasSkipped()}
        onFirst={() => void visit().toFirstNew()}
        onLatest={() => void visit().present()}
        onRead={() => visit().markRead()}
      />
      <div
        ref={scroller}
        class={styles.scroller}
        data-timeline={isShown() ? id : undefined}
        onScroll={() => visit().onScroll()}
        onWheel={release}
        onPointerDown={release}
        onTouchStart={release}
        onKeyDown={(event) => visit().move(event)}
      >
        <div ref={content} class={styles.content} data-post={isPost(props.channel) || undefined}>
          <Show when={!visit().readable()}>
            <p class={styles.note}>{texts.timeline.noHistory}</p>
          </Show>
          <Show when={stretch()?.atStart}>
            <Beginning channel={props.channel} name={props.name} />
            {/* The answer's card outlasts a deleted question. */}
            <Show when={props.channel.solved && !messages[id]}>
              <div class={styles.answer}>
                <AnswerMark id={id} post={props.channel} onJump={(messageId) => void visit().jump(messageId)} />
              </div>
            </Show>
          </Show>
          <Show when={stretch() && !stretch()?.atStart}>
            <Waiting rows={4} offline={!seemsConnected()} failed={Boolean(visit().failure())} />
          </Show>
          <Show when={!stretch() && visit().readable() && !visit().trouble()}>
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
          <Show when={afterLoss().includes(HISTORY_END)}>
            <p class={styles.note}>{texts.timeline.lost}</p>
          </Show>
          <Show when={!seemsConnected() && stretch() && !stretch()?.gapAfter && visit().endsEarly()}>
            <p class={styles.note}>{texts.timeline.newerMissing}</p>
          </Show>
          <Show when={isShown() && interacting()}>
            <Invocations channelId={id} atEnd={visit().stuck()} onRun={() => void visit().present()} />
          </Show>
        </div>
      </div>
      <Show when={visit().trouble()}>
        <p class={styles.failure} role="alert">
          {visit().trouble()} <Button onClick={() => visit().retry()}>{common.tryAgain}</Button>
        </p>
      </Show>
      <Show when={!visit().stuck() && !visit().cachedEnd() && stretch() && shown().length > 0}>
        <button type="button" class={styles.present} onClick={() => void visit().present()}>
          <Icon name="down" size={18} />
          <Show when={!stretch()?.atEnd}>
            <span class="soft">{texts.timeline.old}</span>
          </Show>
          {texts.timeline.toLatest}
        </button>
      </Show>
      <Show when={isShown()}>
        <Announcer channelId={id} guildId={props.channel.guild_id} />
      </Show>
    </div>
  );
}
