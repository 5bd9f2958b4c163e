// Surrounds every GIF: adds the star, and decides when the GIF plays.
import { type Accessor, createSignal, type JSX, Show, Suspense, untrack, useContext } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import type { Gif } from "../../../core/messages/gifs/gif.ts";
import { gifs as text } from "../../../i18n/gifs.ts";
import { autoplaysGifs } from "./autoplay.ts";
import styles from "./GifFrame.module.css";
import { MessageContext } from "../playback/slot.ts";

const FavoriteButton = lazy(() => import("./FavoriteButton.tsx"));

interface Props {
  /** Without a GIF, only the children are shown. */
  gif: Gif | undefined;
  class?: string;
  /** Tab index of the frame's buttons. */
  tabindex?: number;
  children: (paused: Accessor<boolean>) => JSX.Element;
}

export function GifFrame(props: Props): JSX.Element {
  const message = useContext(MessageContext);
  const [hovered, setHovered] = createSignal(false);
  const [started, setStarted] = createSignal(false);
  const paused = () => Boolean(props.gif) && !(autoplaysGifs() || hovered() || started());
  const content = untrack(() => props.children(paused));
  return (
    <Show when={props.gif} fallback={content}>
      {(gif) => (
        <div
          class={`${styles.frame} ${props.class ?? ""}`}
          data-gif={paused() ? "paused" : "playing"}
          onPointerEnter={(event) => setHovered(event.pointerType === "mouse")}
          onPointerLeave={() => setHovered(false)}
        >
          {content}
          <Show when={!autoplaysGifs()}>
            <button
              type="button"
              class={styles.badge}
              tabindex={props.tabindex}
              aria-label={text.play}
              aria-pressed={started()}
              onClick={() => setStarted(!started())}
            >
              {text.gif}
            </button>
          </Show>
          {/* The server stores favorites, so it would learn the GIF. */}
          <Show when={!message()?.sealed}>
            <Suspense>
              <FavoriteButton gif={gif()} tabindex={props.tabindex} />
            </Suspense>
          </Show>
        </div>
      )}
    </Show>
  );
}
