// The button with three dots that opens the menu of a channel, a category or a conversation.
import type { JSX } from "solid-js";
import { shell } from "../../i18n/shell.ts";
import { IconButton } from "../../ui/Button.tsx";
import { below, type Spot } from "../../ui/Menu.tsx";

export function MoreButton(props: { name: string; class?: string; open: boolean; onOpen: (at: Spot) => void }): JSX.Element {
  return (
    <IconButton
      class={props.class}
      icon="dots"
      size={16}
      label={shell.channels.more({ name: props.name })}
      aria-haspopup="menu"
      aria-expanded={props.open}
      onClick={(event) => props.onOpen(below(event.currentTarget, true))}
    />
  );
}
