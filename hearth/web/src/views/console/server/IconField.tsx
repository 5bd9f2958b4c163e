// The server's icon, as a field of a settings form.
import { type JSX, Show } from "solid-js";
import { ImagePicker } from "../../../parts/messages/media/ImagePicker.tsx";
import { ServerIcon } from "../../../parts/shell/ServerIcon.tsx";
import { Flame } from "../../../ui/Icon.tsx";
import styles from "./server.module.css";

const MAX_ICON_BYTES = 200 * 1024;

export function IconField(props: {
  label: string;
  hint?: string;
  error?: string;
  fixed: boolean;
  /** A data URI, or "" for the default icon. */
  value: string;
  onChange: (value: string) => void;
}): JSX.Element {
  return (
    <div class={`${styles.wide} ${styles.stack}`}>
      <ImagePicker
        square
        label={props.label}
        present={Boolean(props.value)}
        disabled={props.fixed}
        maxBytes={MAX_ICON_BYTES}
        onChoose={(data) => props.onChange(data ?? "")}
      >
        <Show when={props.value} fallback={props.fixed ? <ServerIcon size={64} /> : <Flame size={64} />}>
          <img src={props.value} alt="" width={64} height={64} />
        </Show>
      </ImagePicker>
      <p class={props.error ? "bad small" : "soft small"} aria-live="polite">
        {props.error ?? props.hint}
      </p>
    </div>
  );
}
