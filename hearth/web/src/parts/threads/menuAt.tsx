// Gives a thread in a list its menu: by a right click, a long press or a button.
import { createSignal, type JSX, Show } from "solid-js";
import type { Channel } from "../../core/api/types.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { atPointer, Menu, type Spot } from "../../ui/Menu.tsx";
import { longPress } from "../../ui/press.ts";
import { MoreButton } from "../shell/MoreButton.tsx";
import { threadMenu } from "./threadMenu.ts";

/** Return the handlers for the link to a thread, and the button with the menu. */
export function menuAt(thread: () => Channel, buttonClass: string | undefined) {
  const [spot, setSpot] = createSignal<Spot | null>(null);
  const open = (x: number, y: number) => setSpot(atPointer(x, y));
  const handlers = {
    onPointerDown: longPress(open),
    onContextMenu(event: MouseEvent) {
      event.preventDefault();
      open(event.clientX, event.clientY);
    },
  };
  const Button = (): JSX.Element => (
    <>
      <MoreButton class={buttonClass} name={channelName(thread())} open={spot() !== null} onOpen={setSpot} />
      <Show when={spot()}>{(at) => <Menu label={channelName(thread())} at={at()} items={threadMenu(thread(), at())} onClose={() => setSpot(null)} />}</Show>
    </>
  );
  return { handlers, Button };
}
