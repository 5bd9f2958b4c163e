// The choice of a new channel's type.
import { createUniqueId, For, type JSX } from "solid-js";
import { ChannelType } from "../../../core/api/types.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./channels.module.css";

const text = dialogs.channel;

export const CHANNEL_KINDS = [
  { key: "text", type: ChannelType.TEXT, icon: "hash" },
  { key: "voice", type: ChannelType.VOICE, icon: "volume" },
  { key: "forum", type: ChannelType.FORUM, icon: "forum" },
  { key: "news", type: ChannelType.ANNOUNCEMENT, icon: "megaphone" },
  { key: "stage", type: ChannelType.STAGE, icon: "stage" },
  { key: "media", type: ChannelType.MEDIA, icon: "picture" },
] as const;

export function TypeCards(props: { value: number; onChange: (type: number) => void }): JSX.Element {
  const id = createUniqueId();
  return (
    <fieldset class={styles.group}>
      <legend>{text.kind}</legend>
      <div class={styles.cards}>
        <For each={CHANNEL_KINDS}>
          {({ key, type, icon }) => (
            <label>
              <Icon name={icon} size={24} />
              <b id={`${id}-${key}`}>{text.kinds[key]}</b>
              <span id={`${id}-${key}-hint`} class="soft small">
                {text.purposes[key]}
              </span>
              <input
                type="radio"
                name={id}
                aria-labelledby={`${id}-${key}`}
                aria-describedby={`${id}-${key}-hint`}
                checked={props.value === type}
                onChange={() => props.onChange(type)}
              />
            </label>
          )}
        </For>
      </div>
    </fieldset>
  );
}
