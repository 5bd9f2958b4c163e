// The menu at the end of the header, with the commands that have no room beside the title.
import { createSignal, type JSX, Show } from "solid-js";
import { shell } from "../../i18n/shell.ts";
import { IconButton } from "../../ui/Button.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import type { HeaderCommand } from "./headerCommands.ts";

const text = shell.header;

export function HeaderMenu(props: { commands: HeaderCommand[] }): JSX.Element {
  const [at, setAt] = createSignal<Spot | null>(null);
  let button!: HTMLButtonElement;
  const items = (): MenuItem[] => props.commands.map((command) => ({ text: command.text, icon: command.icon, run: () => command.run(button) }));
  return (
    <>
      <IconButton ref={button} icon="dots" label={text.more} aria-haspopup="menu" aria-expanded={at() !== null} onClick={(event) => setAt(below(event.currentTarget, true))} />
      <Show when={at()}>{(spot) => <Menu label={text.more} at={spot()} items={items()} onClose={() => setAt(null)} />}</Show>
    </>
  );
}
