// The viewer for images and videos above the conversation. Back, Escape and a vertical swipe close it.
import { createEffect, createMemo, createSignal, For, type JSX, on, onCleanup, onMount, Show, untrack } from "solid-js";
import { createStore } from "solid-js/store";
import { Portal } from "solid-js/web";
import type { Size } from "../../../core/messages/media/preview.ts";
import { files as words } from "../../../i18n/files.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { coverPage } from "../../../ui/cover.ts";
import { closeOnBack } from "../../../ui/router.ts";
import type { Picture, Viewing } from "../media/viewer.ts";
import { type Carousel, createCarousel, type Item } from "./carousel.ts";
import { Slide } from "./Slide.tsx";
import styles from "./Viewer.module.css";
import { ViewerFooter } from "./ViewerFooter.tsx";
import { ViewerHeader } from "./ViewerHeader.tsx";

/** The next page loads when this few pictures are left. */
const LOAD_AHEAD = 3;
const ZOOM_KEYS: Record<string, number> = { "+": 2, "=": 2, "-": 0.5 };

const keyOf = (picture: Picture) => picture.key ?? picture.url;

export default function Viewer(props: { viewing: Viewing; onClose: () => void }): JSX.Element {
  const all = createMemo(() => props.viewing.pictures);
  const first = untrack(() => all()[props.viewing.at]);
  const [chosenKey, setChosenKey] = createSignal(first && keyOf(first));
  const [revealed, setRevealed] = createSignal(first?.isSpoiler ? [keyOf(first)] : []);
  /** The sizes of images that came without one. */
  const [measured, setMeasured] = createStore<Record<string, Size>>({});
  const [carousel, setCarousel] = createSignal<Carousel>();
  const [hasControls, setControls] = createSignal(true);
  // The viewer stays on its picture while others come and go. A removed one gives way to its neighbor.
  const at = createMemo((last: number) => {
    const index = all().findIndex((picture) => keyOf(picture) === chosenKey());
    return index < 0 ? Math.min(last, all().length - 1) : index;
  }, 0);
  // The last picture stays for one step, until the viewer has closed.
  const current = createMemo<Picture>((last) => all()[at()] ?? last, first as Picture);
  const currentKey = createMemo(() => keyOf(current()));
  const isHidden = (picture: Picture) => Boolean(picture.isSpoiler) && !revealed().includes(keyOf(picture));
  const isImage = (picture: Picture) => !isHidden(picture) && !picture.video;
  const isZoomed = () => carousel()?.isZoomed() ?? false;
  const items = createMemo(() =>
    all().map((picture): Item => {
      const key = keyOf(picture);
      const { width, height } = measured[key] ?? picture;
      return isImage(picture) ? { key, width, height } : { key };
    }),
  );
  let dialog!: HTMLDialogElement;
  let stage!: HTMLDivElement;
  let footer!: HTMLDivElement;

  function zoomByKey(event: KeyboardEvent): void {
    const factor = ZOOM_KEYS[event.key];
    if (!factor || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    carousel()?.zoomBy(factor);
  }

  coverPage();
  onMount(() => {
    dialog.tabIndex = -1;
    dialog.showModal();
    dialog.focus();
    onCleanup(closeOnBack(props.onClose));
    const onTap = () => setControls(!hasControls());
    setCarousel(createCarousel({ parent: stage, items, index: at, onSelect: setChosenKey, onTap, onClose: props.onClose }));
    const observer = new ResizeObserver(() => dialog.style.setProperty("--footer", `${footer.offsetHeight}px`));
    observer.observe(footer);
    onCleanup(() => observer.disconnect());
  });
  onCleanup(() => dialog.close());
  createEffect(() => setChosenKey(currentKey()));
  createEffect(() => all().length - at() <= LOAD_AHEAD && props.viewing.loadMore?.());
  // The focused control may have gone with the last picture, and the keys must still reach the viewer.
  createEffect(
    on([currentKey, revealed], () => {
      const focused = document.activeElement;
      if (!dialog.contains(focused) || stage.contains(focused)) dialog.focus();
    }),
  );

  return (
    <dialog
      ref={dialog}
      class={styles.viewer}
      aria-label={words.viewer}
      data-bare={!hasControls() || undefined}
      onKeyDown={zoomByKey}
      onCancel={(event) => {
        event.preventDefault();
        props.onClose();
      }}
    >
      <ViewerHeader
        picture={current()}
        position={all().length > 1 && !props.viewing.loadMore ? words.position({ at: at() + 1, count: all().length }) : undefined}
        canSave={!isHidden(current()) && !props.viewing.hideDownload}
        isZoomed={isZoomed()}
        onZoom={isImage(current()) ? carousel()?.toggleZoom : undefined}
        onClose={props.onClose}
      />
      <div ref={stage} />
      <For each={carousel()?.mounts()}>
        {({ key, element }) => (
          <Show when={all().find((picture) => keyOf(picture) === key)}>
            {(picture) => (
              <Portal mount={element}>
                <Slide
                  picture={picture()}
                  isCurrent={key === currentKey()}
                  isHidden={isHidden(picture())}
                  isZoomed={isZoomed()}
                  hideDownload={props.viewing.hideDownload ?? false}
                  onReveal={() => setRevealed([...revealed(), key])}
                  onMeasure={(size) => measured[key] ?? setMeasured(key, size)}
                />
              </Portal>
            )}
          </Show>
        )}
      </For>
      <div ref={footer} class={styles.bottom}>
        <Show when={!isHidden(current()) && current().description}>
          {(text) => (
            <p class={styles.description} dir="auto">
              {text()}
            </p>
          )}
        </Show>
        <Show when={current().message}>{(message) => <ViewerFooter message={message()} onClose={props.onClose} />}</Show>
      </div>
      <Show when={at() > 0}>
        <IconButton
          class={`${styles.side} ${styles.previous}`}
          icon="chevron"
          label={words.previous}
          data-repeats
          onClick={() => carousel()?.step(-1)}
        />
      </Show>
      <Show when={at() < all().length - 1}>
        <IconButton
          class={`${styles.side} ${styles.next}`}
          icon="chevron"
          label={words.next}
          data-repeats
          onClick={() => carousel()?.step(1)}
        />
      </Show>
    </dialog>
  );
}
