// The community as it will look: its name and icon above its channels and roles.
import { For, type JSX, Show } from "solid-js";
import { channelsOf, entranceOf, rankedRoles, type Starter, type StarterChannel } from "../../../core/guilds/starter.ts";
import { welcome as text } from "../../../i18n/starter.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Starter.module.css";

const ICONS = { text: "hash", readOnly: "hash", staff: "lock", questions: "forum", voice: "volume" } as const;

export function Preview(props: { name: string; icon: string | null; starter: Starter }): JSX.Element {
  const category = (title: string, voice: boolean) => {
    const all = channelsOf(props.starter);
    const inside = all.filter((one) => (one.kind === "voice") === voice);
    const line = (one: StarterChannel) => (
      <li data-open={one === entranceOf(all) || undefined}>
        <Icon name={ICONS[one.kind]} size={18} />
        <span class="cut grow">{one.name}</span>
        {(one.kind === "staff" || one.kind === "readOnly") && <small>{text.channelKinds[one.kind]}</small>}
      </li>
    );
    return inside.length > 0 && [<h3>{title}</h3>, <ul>{inside.map(line)}</ul>];
  };
  return (
    <section class={styles.preview} aria-label={text.preview}>
      <h2>{text.preview}</h2>
      <div class={styles.window}>
        <div class={styles.rail}>
          <Avatar id="1" name={props.name} src={props.icon ?? undefined} size={44} square />
        </div>
        <div class={styles.side}>
          <p class="cut">{props.name}</p>
          {category(text.categories.texts, false)}
          {category(text.categories.voices, true)}
          <Show when={rankedRoles(props.starter).length}>
            <h3>{text.roles.title}</h3>
            <ul class={styles.roles}>
              <For each={rankedRoles(props.starter)}>
                {(one) => (
                  <li style={{ "--colour": `#${one.color.toString(16)}` }}>
                    <span class="cut">{one.name}</span>
                  </li>
                )}
              </For>
            </ul>
          </Show>
        </div>
      </div>
    </section>
  );
}
