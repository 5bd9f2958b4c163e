// A picture of a person or community, or initials on a colour. The online status is a shape, not only a colour.
import { type JSX, Show } from "solid-js";
import { shell } from "../i18n/shell.ts";
import { createImageFailure } from "./loading/images.ts";
import styles from "./Avatar.module.css";
import { Icon, type IconName } from "./Icon.tsx";

export interface AvatarProps {
  id: string;
  name: string;
  /** Address of the picture, if there is one. */
  src?: string;
  /** Replaces the initials. */
  icon?: IconName;
  size?: number;
  square?: boolean;
  status?: Status;
}

type Status = "online" | "idle" | "dnd" | "offline";

/** Return the hue of an ID: one of twelve, always the same. */
export function hueOf(id: string): number {
  let sum = 7;
  for (const char of id) sum = (sum * 31 + char.charCodeAt(0)) % 9973;
  return (sum % 12) * 30;
}

/** Return the first letters of the first and last word, without punctuation. */
export function initials(name: string): string {
  const words = name.split(/[\s_.-]+/).flatMap((word) => /[\p{L}\p{N}\p{ExtPict}\p{RI}].*/u.exec(word)?.[0] ?? []);
  const first = firstGrapheme(words[0] ?? (name.trim() || "?"));
  const second = words.length > 1 ? firstGrapheme(words.at(-1) as string) : "";
  return (first + second).toUpperCase();
}

/** Return the first letter with its marks, or the whole first emoji. */
function firstGrapheme(word: string): string {
  return /^(?:\p{RI}{2}|.(?:[\p{Gr_Ext}\p{M}\p{EMod}]|\u200d.)*)/u.exec(word.normalize("NFC"))?.[0] ?? "";
}

/** The shape of an online status, hidden from screen readers. */
export function StatusSign(props: { status: Status; class?: string }): JSX.Element {
  return (
    <svg class={props.class} viewBox="0 0 12 12" aria-hidden="true" data-status={props.status}>
      <circle cx="6" cy="6" r="6" class={styles.gap} />
      <Show when={props.status === "online"}>
        <circle cx="6" cy="6" r="4.200" fill="var(--ok)" />
      </Show>
      <Show when={props.status === "idle"}>
        <path d="M5 1.800a4.300 4.300 0 1 0 5.200 5.200A3.600 3.600 0 0 1 5 1.800z" fill="var(--warn)" />
      </Show>
      <Show when={props.status === "dnd"}>
        <circle cx="6" cy="6" r="4.200" fill="var(--bad)" />
        <path d="M4 6h4" stroke="var(--side)" stroke-width="1.600" stroke-linecap="round" />
      </Show>
      <Show when={props.status === "offline"}>
        <circle cx="6" cy="6" r="3.300" fill="none" stroke="var(--faint)" stroke-width="1.800" />
      </Show>
    </svg>
  );
}

export function Avatar(props: AvatarProps): JSX.Element {
  const [broken, setBroken] = createImageFailure<string | undefined>();
  return (
    <span
      class={styles.avatar}
      classList={{ [styles.square as string]: props.square ?? false }}
      style={{ "--size": `${props.size ?? 40}px`, "--hue": hueOf(props.id) }}
    >
      <Show
        when={props.src && props.src !== broken()}
        fallback={
          <span class={styles.letter} aria-hidden="true" data-letter={props.icon ? undefined : props.square ? initials(props.name) : firstGrapheme(initials(props.name))}>
            {props.icon && <Icon name={props.icon} size={(props.size ?? 40) * 0.6} />}
          </span>
        }
      >
        <img src={props.src} alt="" loading="lazy" decoding="async" onError={() => setBroken(props.src)} />
      </Show>
      <Show when={props.status}>
        {(status) => (
          <>
            <StatusSign class={styles.status} status={status()} />
            <span class="unseen">{shell.status[status()]}</span>
          </>
        )}
      </Show>
    </span>
  );
}
