// The visible part of a menu.
import { createMemo, type JSX, Show } from "solid-js";
import { narrow, touch } from "../media.ts";
import type { Spot } from "../Menu.tsx";
import type { MenuProps } from "./MenuList.tsx";
import { PopupMenu } from "./PopupMenu.tsx";
import { SheetMenu } from "./SheetMenu.tsx";
import { shorten } from "./shorten.ts";

export function MenuBody(props: MenuProps & { at: Spot }): JSX.Element {
  const items = createMemo(() => shorten(props.items, narrow() && touch()));
  return (
    <Show when={touch()} fallback={<PopupMenu {...props} items={items()} />}>
      <SheetMenu {...props} items={items()} />
    </Show>
  );
}
