// Buttons: one with words, one with an icon and a name.
import { children, createEffect, createMemo, type JSX, on, Show, splitProps } from "solid-js";
import styles from "./Button.module.css";
import { createPending } from "./clicks/pending.ts";
import { noteRelabel } from "./clicks/shifts.ts";
import { Icon, type IconName } from "./Icon.tsx";

type Base = JSX.ButtonHTMLAttributes<HTMLButtonElement>;

/**
 * A button with words. Use `primary` once per screen, for its main action, and `bad` for actions that delete.
 *
 * It is busy by itself while an `attempt` or a `sending` that its click started is pending.
 */
export function Button(
  props: Base & { kind?: "primary" | "plain" | "quiet" | "bad"; icon?: IconName; wide?: boolean; busy?: boolean },
): JSX.Element {
  const [own, rest] = splitProps(props, ["kind", "icon", "wide", "busy", "children", "class", "disabled"]);
  const label = children(() => own.children);
  const pressed = createMemo(() => rest["aria-pressed"]);
  const [isPending, noteClick] = createPending(() => [label(), pressed()]);
  let words!: HTMLSpanElement;
  createEffect(on(label, () => noteRelabel(words.parentElement as Element), { defer: true }));
  const isBusy = () => own.busy || isPending();
  const guard = (event: MouseEvent) => {
    if (!isBusy()) return noteClick(event);
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <button
      type="button"
      {...rest}
      disabled={own.disabled}
      // A disabled button would lose the focus, so a busy one only ignores clicks.
      aria-disabled={isBusy() || rest["aria-disabled"]}
      on:click={guard}
      class={`${styles.button} ${styles[own.kind ?? "plain"]} ${own.class ?? ""}`}
      classList={{ [styles.wide as string]: own.wide ?? false }}
      aria-busy={isBusy() ? "true" : undefined}
    >
      <Show when={own.icon}>{(name) => <Icon name={name()} size={18} />}</Show>
      <span ref={words}>{label()}</span>
    </button>
  );
}

/** A button with an icon. Screen readers read its label, and the pointer shows it as a tip. */
export function IconButton(
  props: Base & { icon: IconName; label: string; size?: number; pressed?: boolean; tip?: "above" | "below" | "end" },
): JSX.Element {
  const [own, rest] = splitProps(props, ["icon", "label", "size", "pressed", "class", "tip", "children"]);
  return (
    <button
      type="button"
      {...rest}
      class={`${styles.icon} ${own.class ?? ""}`}
      aria-label={own.label}
      aria-pressed={own.pressed}
      data-tip={own.label}
      data-tip-at={own.tip ?? "below"}
    >
      <Icon name={own.icon} size={own.size} />
      {own.children}
    </button>
  );
}
