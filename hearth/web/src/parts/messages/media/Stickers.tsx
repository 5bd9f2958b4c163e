// The stickers of a message.
import { For, type JSX, Show } from "solid-js";
import { stickerUrl } from "../../../core/api/cdn.ts";
import type { StickerItem } from "../../../core/api/types.ts";
import { pickers } from "../../../i18n/pickers.ts";
import { createImageFailure } from "../../../ui/loading/images.ts";
import styles from "./Stickers.module.css";

/** `size` is the longest side in CSS pixels. The space is reserved before the picture arrives. */
export function Stickers(props: { list: StickerItem[] | undefined; size?: number }): JSX.Element {
  return (
    <Show when={props.list?.length}>
      <div class={styles.stickers}>
        <For each={props.list}>{(one) => <Sticker sticker={one} size={props.size ?? 160} />}</For>
      </div>
    </Show>
  );
}

function Sticker(props: { sticker: StickerItem; size: number }): JSX.Element {
  // Messages keep the name of a deleted sticker.
  const [gone, setGone] = createImageFailure();
  return (
    <Show when={!gone()} fallback={<p class={styles.gone}>{pickers.stickers.gone({ name: props.sticker.name })}</p>}>
      <img
        class={styles.sticker}
        src={stickerUrl(props.sticker)}
        width={props.size}
        height={props.size}
        alt={pickers.stickers.alt({ name: props.sticker.name })}
        title={props.sticker.name}
        loading="lazy"
        decoding="async"
        onError={() => setGone(true)}
      />
    </Show>
  );
}
