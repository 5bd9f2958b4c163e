// The star on a GIF.
import { createEffect, createMemo, type JSX } from "solid-js";
import { syncLibrary, toggleFavorite } from "../../../actions/messages/gifs/library.ts";
import type { Gif } from "../../../core/messages/gifs/gif.ts";
import { gifs as text } from "../../../i18n/gifs.ts";
import { favoriteKey } from "../../../store/messages/gifs/library.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import styles from "./GifFrame.module.css";

export default function FavoriteButton(props: { gif: Gif; tabindex?: number }): JSX.Element {
  createEffect(syncLibrary);
  const isFavorite = createMemo(() => favoriteKey(props.gif) !== undefined);
  const label = () => (isFavorite() ? text.removeFavorite : text.addFavorite);
  return (
    <button
      type="button"
      class={styles.star}
      tabindex={props.tabindex}
      title={label()}
      aria-label={label()}
      data-favorite={isFavorite() || undefined}
      onClick={() => attempt(() => toggleFavorite(props.gif))}
    >
      <Icon name="star" size={18} />
    </button>
  );
}
