// The viewer for images and videos above the conversation: next and previous, zoom, save; Back and Escape close it.
import { createComputed, createEffect, createMemo, createSignal, type JSX, Match, on, onCleanup, onMount, Show, Switch, untrack } from "solid-js";
import { saveUrl } from "../../../core/api/cdn.ts";
import { common } from "../../../i18n/common.ts";
import { files as words } from "../../../i18n/files.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { coverPage } from "../../../ui/cover.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { closeOnBack } from "../../../ui/router.ts";
import { type Direction, onSwipe, slideOut, type Swipe } from "../../../ui/swipe.ts";
import { Player } from "./Player.tsx";
import { ViewerFooter } from "./ViewerFooter.tsx";
import { ViewerImage } from "./ViewerImage.tsx";
import styles from "./Viewer.module.css";
import { saveLink } from "../../shell/saveFile.ts";
import type { Picture, Viewing } from "./viewer.ts";

/** Where there is no further picture, the stage moves by this fraction of a swipe. */
const RESISTANCE = 0.25;
/** The next page loads when this few pictures are left. */
const LOAD_AHEAD = 3;

export default function Viewer(props: { viewing: Viewing; onClose: () => void }): JSX.Element {
  const all = createMemo(() => props.viewing.pictures);
  const first = untrack(() => all()[props.viewing.at]);
  const [chosenKey, setChosenKey] = createSignal(first?.key);
  const [zoomed, setZoomed] = createSignal(false);
  const [revealed, setRevealed] = createSignal(first?.isSpoiler ? [first.key] : []);
  // The viewer stays on its picture while others come and go. A removed one gives way to its neighbor.
  const at = createMemo((last: number) => {
    const index = all().findIndex(({ key }) => key === chosenKey());
    return index < 0 ? Math.min(last, all().length - 1) : index;
  }, 0);
  // The last picture stays for one step, until the viewer has closed.
  const one = createMemo<Picture>((last) => all()[at()] ?? last, first as Picture);
  const isHidden = createMemo(() => Boolean(one().isSpoiler) && !revealed().includes(one().key));
  const isImage = () => !isHidden() && !one().video;
  /** Changes only when the stage must load something else. */
  const source = createMemo(() => `${one().key} ${one().url}`);
  createComputed(on([source, isHidden], () => setZoomed(false)));
  let dialog!: HTMLDialogElement;
  let stage!: HTMLDivElement;

  const go = (step: number) => {
    const next = all()[at() + step];
    if (next) setChosenKey(next.key);
  };
  /** Zoom in on a point of the picture, given as parts of its width and height; or fit it to the screen. */
  const zoom = (x = 0.5, y = 0.5) => {
    setZoomed(isImage() && !zoomed());
    if (!zoomed()) return;
    stage.scrollTo(x * stage.scrollWidth - stage.clientWidth / 2, y * stage.scrollHeight - stage.clientHeight / 2);
  };
  const keys = (event: KeyboardEvent) => {
    // A player seeks with the arrow keys.
    if (event.target instanceof HTMLVideoElement) return;
    if (event.key === "ArrowRight" || event.key === "ArrowLeft") go(event.key === "ArrowRight" ? 1 : -1);
    else if (event.key === "+" || event.key === "-" || event.key === "=") {
      if (zoomed() === (event.key === "-")) zoom();
    } else return;
    event.preventDefault();
  };

  // A mouse drags a zoomed picture. A finger scrolls it, or swipes to the next if it fits the screen.
  let from: { x: number; y: number; left: number; top: number } | null = null;
  let moved = false;
  const down = (event: PointerEvent) => {
    from = { x: event.clientX, y: event.clientY, left: stage.scrollLeft, top: stage.scrollTop };
    moved = false;
  };
  const move = (event: PointerEvent) => {
    if (!from) return;
    const [x, y] = [event.clientX - from.x, event.clientY - from.y];
    if (Math.hypot(x, y) > 5) moved = true;
    if (zoomed() && event.pointerType === "mouse") stage.scrollTo(from.left - x, from.top - y);
  };
  const swipe = (direction: Direction): Swipe | undefined => {
    if (zoomed()) return undefined;
    if (direction === "left" || direction === "right") {
      const step = direction === "left" ? 1 : -1;
      const turn = slideOut(stage, direction, () => go(step));
      return all()[at() + step] ? turn : { ...turn, targetPx: 0, move: (distancePx) => turn.move(distancePx * RESISTANCE) };
    }
    const close = slideOut(stage, direction, props.onClose);
    return {
      ...close,
      move(distancePx) {
        close.move(distancePx);
        dialog.style.setProperty("--opacity", String(1 - distancePx / close.targetPx));
      },
      end(completed) {
        dialog.style.removeProperty("--opacity");
        close.end(completed);
      },
    };
  };
  const click = (event: MouseEvent) => {
    if (moved) return;
    const image = event.target;
    if (image === stage) return props.onClose();
    if (!(image instanceof HTMLImageElement)) return;
    const box = image.getBoundingClientRect();
    zoom((event.clientX - box.left) / box.width, (event.clientY - box.top) / box.height);
  };

  coverPage();
  onMount(() => {
    dialog.tabIndex = -1;
    dialog.showModal();
    onSwipe(dialog, (direction, target) => (stage.contains(target) ? swipe(direction) : undefined));
    onCleanup(closeOnBack(props.onClose));
  });
  onCleanup(() => dialog.close());
  createEffect(() => setChosenKey(one().key));
  createEffect(() => all().length - at() <= LOAD_AHEAD && props.viewing.loadMore?.());
  // The focused button may have gone with the last picture, and the keys must still reach the viewer.
  createEffect(on([source, isHidden], () => dialog.contains(document.activeElement) || dialog.focus(), { defer: true }));

  return (
    <dialog
      ref={dialog}
      class={styles.viewer}
      aria-label={words.viewer}
      onKeyDown={keys}
      onCancel={(event) => {
        event.preventDefault();
        props.onClose();
      }}
    >
      <header class={styles.bar}>
        <p class="cut grow" dir="auto">
          {one().name}
        </p>
        <Show when={all().length > 1 && !props.viewing.loadMore}>
          <span class={styles.count} role="status">
            {words.position({ at: at() + 1, count: all().length })}
          </span>
        </Show>
        <Show when={isImage()}>
          <IconButton icon={zoomed() ? "zoomOut" : "zoomIn"} label={zoomed() ? words.zoomOut : words.zoomIn} onClick={() => zoom()} />
        </Show>
        <Show when={isImage() && !props.viewing.hideDownload}>
          <a class={styles.save} {...saveLink(saveUrl(one().url), one().name)} aria-label={words.save} data-tip={words.save}>
            <Icon name="download" />
          </a>
        </Show>
        <IconButton icon="close" label={common.close} onClick={props.onClose} />
      </header>
      <div
        ref={stage}
        class={styles.stage}
        data-zoomed={zoomed() || undefined}
        onPointerDown={down}
        onPointerMove={move}
        onPointerUp={() => (from = null)}
        onPointerCancel={() => (from = null)}
        onClick={click}
      >
        <Show when={source()} keyed>
          {(_) => (
            <Switch fallback={<ViewerImage picture={one()} zoomed={zoomed()} />}>
              <Match when={isHidden()}>
                <div class={styles.spoiler}>
                  <Icon name="eye" size={32} />
                  <p>{words.spoiler({ name: one().name })}</p>
                  <Button onClick={() => setRevealed([...revealed(), one().key])}>{words.show}</Button>
                </div>
              </Match>
              <Match when={one().video}>
                {(video) => {
                  // A new copy of the same file would restart the playback.
                  const file = video();
                  return <Player file={file} hideDownload={props.viewing.hideDownload ?? false} />;
                }}
              </Match>
            </Switch>
          )}
        </Show>
      </div>
      <Show when={!isHidden() && one().description}>
        {(text) => (
          <p class={styles.description} dir="auto">
            {text()}
          </p>
        )}
      </Show>
      <Show when={one().message}>{(message) => <ViewerFooter message={message()} onClose={props.onClose} />}</Show>
      <Show when={at() > 0}>
        <IconButton class={`${styles.side} ${styles.previous}`} icon="chevron" label={words.previous} onClick={() => go(-1)} />
      </Show>
      <Show when={at() < all().length - 1}>
        <IconButton class={`${styles.side} ${styles.next}`} icon="chevron" label={words.next} onClick={() => go(1)} />
      </Show>
    </dialog>
  );
}
