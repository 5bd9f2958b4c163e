// The channels and roles that a template creates.
import { For, type JSX, Show } from "solid-js";
import type { Template } from "../../../actions/community/outside.ts";
import { type Channel, ChannelType } from "../../../core/api/types.ts";
import { outside } from "../../../i18n/discovery.ts";
import { channelIcon } from "../../../parts/guilds/channels/ChannelTree.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./outside.module.css";

const text = outside.template;

export function Contents(props: { template: Template }): JSX.Element {
  const source = () => props.template.serialized_source_guild;
  const within = (parent: string | null) => source().channels.filter((one) => one.parent_id === parent && one.type !== ChannelType.CATEGORY);
  const categories = () => source().channels.filter((one) => one.type === ChannelType.CATEGORY);
  const lines = () => [...within(null), ...categories().flatMap((one) => [one, ...within(String(one.id))])];
  return (
    <div class={styles.contents}>
      <section tabindex="0" aria-label={text.channels}>
        <h2>{text.channels}</h2>
        <ul>
          <For each={lines()}>
            {(one) => (
              <li classList={{ [styles.category as string]: one.type === ChannelType.CATEGORY }}>
                <Show when={one.type !== ChannelType.CATEGORY}>
                  <Icon name={channelIcon({ type: one.exact_type ?? one.type } as Channel)} size={16} />
                </Show>
                <span class="cut">{one.name}</span>
              </li>
            )}
          </For>
        </ul>
      </section>
      <section tabindex="0" aria-label={text.roles}>
        <h2>{text.roles}</h2>
        <ul>
          <For each={source().roles.toReversed()}>
            {(one) => (
              <li>
                <span class={styles.dot} style={{ background: one.color ? `#${one.color.toString(16).padStart(6, "0")}` : undefined }} />
                <span class="cut">{one.name}</span>
              </li>
            )}
          </For>
        </ul>
      </section>
    </div>
  );
}
