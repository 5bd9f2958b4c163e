// The picker's columns of GIFs. Arrow keys move between GIFs, and Tab reaches the current one's star.
import { createMemo, createSignal, For, type JSX, Match, Switch } from "solid-js";
import { hereUrl, hostedUrl } from "../../../core/api/cdn.ts";
import type { Gif } from "../../../core/messages/gifs/gif.ts";
import { masonry, neighbor } from "../../../core/messages/gifs/masonry.ts";
import { IS_ANIMATED, previewUrl } from "../../../core/messages/media/preview.ts";
import { gifPicker } from "../../../i18n/gifPicker.ts";
import { gifs as text } from "../../../i18n/gifs.ts";
import { GifFrame } from "./GifFrame.tsx";
import styles from "./GifPicker.module.css";
import { LoopingVideo } from "./LoopingVideo.tsx";
import { allowedProvider, directProvider } from "../../../store/messages/gifs/consent.ts";
import { isProviderGif } from "../../../core/messages/gifs/providerLinks.ts";
import { ProviderMedia } from "./ProviderMedia.tsx";

const ARROW_KEYS = ["ArrowUp", "ArrowDown", "ArrowLeft", "ArrowRight"];
const COLUMNS = 2;
const TILE = { width: 200, height: 280 };

/** Convert column widths to a CSS length. */
const length = (columns = 0) => `${(columns * 100) / COLUMNS}cqw`;

export function GifGrid(props: { gifs: Gif[]; onChoose: (gif: Gif) => void; onLeaveTop: () => void }): JSX.Element {
  const cells = createMemo(() => masonry(props.gifs, COLUMNS));
  const height = () => Math.max(0, ...cells().map((cell) => cell.top + cell.height));
  const [focused, setFocused] = createSignal(0);
  const tabindex = (index: number) => (index === Math.min(focused(), props.gifs.length - 1) ? 0 : -1);
  let grid!: HTMLUListElement;

  function moveFocus(event: KeyboardEvent): void {
    if (!ARROW_KEYS.includes(event.key) || event.altKey) return;
    event.preventDefault();
    const next = neighbor(cells(), focused(), event.key);
    if (next < 0 && event.key === "ArrowUp") props.onLeaveTop();
    else grid.querySelectorAll<HTMLElement>("[data-tile]")[next]?.focus();
  }

  function position(index: number): JSX.CSSProperties {
    const cell = cells()[index];
    return { left: length(cell?.column), top: length(cell?.top), width: length(1), height: length(cell?.height) };
  }

  return (
    <ul ref={grid} class={styles.grid} style={{ height: length(height()) }} onKeyDown={moveFocus}>
      <For each={props.gifs}>
        {(gif, index) => (
          <li style={position(index())} onFocusIn={() => setFocused(index())}>
            <GifFrame gif={gif} class={styles.frame} tabindex={tabindex(index())}>
              {(paused) => (
                <button
                  type="button"
                  class={styles.tile}
                  data-tile
                  tabindex={tabindex(index())}
                  aria-label={gif.title || text.gif}
                  onClick={() => props.onChoose(gif)}
                >
                  <Thumbnail gif={gif} paused={paused()} />
                </button>
              )}
            </GifFrame>
          </li>
        )}
      </For>
    </ul>
  );
}

function thumbnailUrl({ src, width, height }: Gif, still: boolean): string {
  if (src.includes("/media/gifs/")) return `${hereUrl(src)}?animated=${!still}`;
  return previewUrl({ url: src, width, height, flags: IS_ANIMATED }, TILE, { still });
}

function Thumbnail(props: { gif: Gif; paused: boolean }): JSX.Element {
  const [failedSrc, setFailedSrc] = createSignal<string>();
  const onError = () => setFailedSrc(props.gif.src);
  return (
    <Switch fallback={<img loading="lazy" src={thumbnailUrl(props.gif, props.paused)} alt="" onError={onError} />}>
      <Match when={failedSrc() === props.gif.src}>{gifPicker.unavailable}</Match>
      <Match when={allowedProvider() && isProviderGif(directProvider(), props.gif.src)}>
        <ProviderMedia url={props.gif.src} alt="" paused={props.paused} onError={onError} />
      </Match>
      <Match when={!hostedUrl(props.gif.src)}>{props.gif.title || gifPicker.unavailable}</Match>
      <Match when={props.gif.video}>
        <LoopingVideo src={hereUrl(props.gif.src)} paused={props.paused} onError={onError} />
      </Match>
    </Switch>
  );
}
