// The name of the community on screen, with its menu.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import type { Guild } from "../../core/api/types.ts";
import { whenSettled } from "../../store/shell/settled.ts";
import { Icon } from "../../ui/Icon.tsx";
import { below, type Spot } from "../../ui/Menu.tsx";
import styles from "./GuildHead.module.css";
import { narrow } from "../../ui/media.ts";

const loadMenu = () => import("./GuildMenu.tsx");
const GuildMenu = lazy(loadMenu);

export function GuildHead(props: { guild: Guild }): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  whenSettled(loadMenu);
  return (
    <header class={styles.head} role={narrow() ? "none" : undefined}>
      <button type="button" aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(event) => setMenu(below(event.currentTarget))}>
        <span class="cut grow">{props.guild.name}</span>
        <Icon name="chevron" size={18} />
      </button>
      <Suspense>
        <Show when={menu()}>{(at) => <GuildMenu guild={props.guild} at={at()} onClose={() => setMenu(null)} />}</Show>
      </Suspense>
    </header>
  );
}
