// The bar at the top of every screen that controls a playback while its message is out of view.
import { createComputed, createEffect, createMemo, createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import type { Message } from "../../../core/api/types.ts";
import { countdown } from "../../../core/time/duration.ts";
import { files } from "../../../i18n/files.ts";
import { media } from "../../../i18n/media.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { narrow } from "../../../ui/media.ts";
import { say } from "../../../ui/toast.tsx";
import { jumpTo } from "../jump.ts";
import styles from "./MiniPlayer.module.css";
import { activeSlot, dock, moveInto, type Playback, playback, playerHost, stopPlayback } from "./playback.ts";
import { createProgress, type Progress } from "./progress.ts";
import { applyStopRules } from "./stopRules.ts";
import { byline } from "../../../store/messages/speakers.ts";

/** A row that is drawn again takes its playback back within this time. */
const SHOW_DELAY_MS = 150;

const clock = (seconds: number) => countdown(Math.round(seconds));

export default function MiniPlayer(): JSX.Element {
  let home!: HTMLDivElement;
  let layer!: HTMLDivElement;
  onMount(() => {
    // An effect would run after a closing host has left the document, which reloads another site's player.
    createComputed(() => moveInto(playerHost() ?? home, layer));
    onCleanup(() => layer.remove());
  });
  return (
    <div ref={home} class={styles.layer}>
      <div ref={layer} class={styles.layer}>
        <Show when={playback()} keyed>
          {(now) => now.message && <Bar playback={now} message={now.message} />}
        </Show>
      </div>
    </div>
  );
}

function Bar(props: { playback: Playback; message: Message }): JSX.Element {
  const { playback: now, message } = props;
  const { element } = now;
  const progress = element instanceof HTMLMediaElement ? createProgress(() => element) : undefined;
  // Something that was paused in its message keeps its position, but doesn't follow the listener around.
  const isWanted = createMemo((was: boolean) => !activeSlot() && (was || (progress?.isPlaying() ?? true)), false);
  const [isVisible, setVisible] = createSignal(false);
  // A phone has no room for a floating video. Another site's player floats all the same, because it has the only pause button.
  const canFloat = () => !progress || (element instanceof HTMLVideoElement && !narrow());
  const [isFloating, setFloating] = createSignal(true);
  let picture!: HTMLDivElement;

  applyStopRules(now, message);
  createEffect(() => {
    if (!isWanted()) return;
    const timer = setTimeout(() => setVisible(true), SHOW_DELAY_MS);
    onCleanup(() => {
      clearTimeout(timer);
      setVisible(false);
    });
  });
  createEffect(() => {
    if (!isVisible()) return;
    document.documentElement.toggleAttribute("data-mini-player", true);
    onCleanup(() => document.documentElement.removeAttribute("data-mini-player"));
    if (!(element instanceof HTMLVideoElement)) return;
    element.controls = false;
    onCleanup(() => (element.controls = true));
  });
  onMount(() => {
    const holder = dock();
    moveInto(picture, holder);
    holder.hidden = false;
  });

  const onEnded = () => activeSlot() || stopPlayback();
  const onError = () => {
    if (!activeSlot()) say(media.loadFailed, true);
    stopPlayback();
  };
  element.addEventListener("ended", onEnded);
  element.addEventListener("error", onError);
  onCleanup(() => {
    element.removeEventListener("ended", onEnded);
    element.removeEventListener("error", onError);
  });

  return (
    <section class={styles.bar} hidden={!isVisible()} aria-label={files.player.label} data-playing={!progress || undefined}>
      <div class={styles.row}>
        <div
          ref={picture}
          class={styles.picture}
          data-kind={element.localName}
          data-floating={(canFloat() && isFloating()) || undefined}
        />
        {progress && (
          <IconButton
            icon={progress.isPlaying() ? "pause" : "play"}
            label={progress.isPlaying() ? files.voice.pause : files.voice.play}
            onClick={progress.toggle}
          />
        )}
        <button type="button" class={styles.title} data-tip={files.jump} data-tip-at="below" onClick={() => jumpTo(message)}>
          <span class="unseen">{files.jump}</span>
          <bdi class="cut">{now.title}</bdi>
          <bdi class="cut soft">{byline(channels[message.channel_id]?.guild_id, message)}</bdi>
        </button>
        {progress && <Position progress={progress} seconds={now.seconds} />}
        <Show when={canFloat()}>
          <IconButton
            icon="popOut"
            label={files.player.float}
            pressed={isFloating()}
            onClick={() => setFloating(!isFloating())}
          />
        </Show>
        <IconButton icon="close" label={files.player.close} onClick={stopPlayback} />
      </div>
    </section>
  );
}

function Position(props: { progress: Progress; seconds?: number }): JSX.Element {
  const { position, duration, seek } = props.progress;
  const total = () => props.seconds ?? duration();
  return (
    <>
      <input
        type="range"
        class={styles.position}
        min="0"
        max={Math.ceil(total())}
        value={position()}
        aria-label={files.voice.position}
        aria-valuetext={files.voice.at({ at: clock(position()), time: clock(total()) })}
        onInput={(event) => seek(event.currentTarget.valueAsNumber)}
      />
      <span class={styles.time} aria-hidden="true">
        {clock(position())}
      </span>
    </>
  );
}
