// The picture viewer above the conversation: next and previous, zoom, save; Back and Escape close it.
import { createEffect, createSignal, type JSX, on, onCleanup, onMount, Show } from "solid-js";
import { saveUrl } from "../../../core/api/cdn.ts";
import { common } from "../../../i18n/common.ts";
import { files as words } from "../../../i18n/files.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { coverPage } from "../../../ui/cover.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { closeOnBack } from "../../../ui/router.ts";
import { type Direction, onSwipe, slideOut, type Swipe } from "../../../ui/swipe.ts";
import { ViewerImage } from "./ViewerImage.tsx";
import styles from "./Viewer.module.css";
import { saveLink } from "../../shell/saveFile.ts";
import type { Picture, Viewing } from "./viewer.ts";

/** Where there is no further picture, the stage moves by this fraction of a swipe. */
const RESISTANCE = 0.25;

export default function Viewer(props: { viewing: Viewing; onClose: () => void }): JSX.Element {
  const [at, setAt] = createSignal(props.viewing.at);
  const [zoomed, setZoomed] = createSignal(false);
  const all = () => props.viewing.pictures;
  const one = () => all()[at()] as Picture;
  let dialog!: HTMLDialogElement;
  let stage!: HTMLDivElement;

  const go = (step: number) => {
    const to = at() + step;
    if (to < 0 || to >= all().length) return;
    setZoomed(false);
    setAt(to);
  };
  /** Zoom in on a point of the picture, given as parts of its width and height; or fit it to the screen. */
  const zoom = (x = 0.5, y = 0.5) => {
    setZoomed(!zoomed());
    if (!zoomed()) return;
    stage.scrollTo(x * stage.scrollWidth - stage.clientWidth / 2, y * stage.scrollHeight - stage.clientHeight / 2);
  };
  const keys = (event: KeyboardEvent) => {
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
    if (!(image instanceof HTMLImageElement)) return props.onClose();
    const box = image.getBoundingClientRect();
    zoom((event.clientX - box.left) / box.width, (event.clientY - box.top) / box.height);
  };

  coverPage();
  onMount(() => {
    dialog.showModal();
    onSwipe(dialog, (direction, target) => (stage.contains(target) ? swipe(direction) : undefined));
    onCleanup(closeOnBack(props.onClose));
  });
  onCleanup(() => dialog.close());
  createEffect(on(() => props.viewing, (now) => setAt(now.at), { defer: true }));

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
        <Show when={all().length > 1}>
          <span class={styles.count} role="status">
            {words.position({ at: at() + 1, count: all().length })}
          </span>
        </Show>
        <IconButton icon={zoomed() ? "zoomOut" : "zoomIn"} label={zoomed() ? words.zoomOut : words.zoomIn} onClick={() => zoom()} />
        <Show when={!props.viewing.hideDownload}>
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
        <Show when={one()} keyed>
          {(picture) => (
            <ViewerImage picture={picture} zoomed={zoomed()} />
          )}
        </Show>
      </div>
      <Show when={one().description}>
        {(text) => (
          <p class={styles.description} dir="auto">
            {text()}
          </p>
        )}
      </Show>
      <Show when={at() > 0}>
        <IconButton class={`${styles.side} ${styles.previous}`} icon="chevron" label={words.previous} onClick={() => go(-1)} />
      </Show>
      <Show when={at() < all().length - 1}>
        <IconButton class={`${styles.side} ${styles.next}`} icon="chevron" label={words.next} onClick={() => go(1)} />
      </Show>
    </dialog>
  );
}
