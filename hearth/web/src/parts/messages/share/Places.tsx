// A search among the channels and conversations in which the person can write.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { fit } from "../../../core/text/fit.ts";
import { compare, newer } from "../../../core/api/snowflake.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { app } from "../../../i18n/app.ts";
import { channelName, channels, isPrivate, isVoice, isWritten, may } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { places } from "../../../store/shell/prefs.ts";
import { TextField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { channelIcon } from "../../guilds/channels/ChannelTree.tsx";
import { PrivateFace } from "../../users/Face.tsx";
import styles from "./Share.module.css";

const text = app.share;

/** Maximum channels in the list. The search finds the others. */
const MOST = 12;

const lastOf = (channel: Channel) => newer(channel.last_message_id, channel.id) as Id;

/** With `files`, only channels that take files are listed. With `chosen`, each channel is a switch. */
export function Places(props: { files: boolean; chosen?: Id[]; onChoose: (channel: Channel) => void }): JSX.Element {
  const [query, setQuery] = createSignal("");
  const takes = (one: Channel) => isWritten(one) && !isVoice(one) && may(one, "SEND_MESSAGES") && (!props.files || may(one, "ATTACH_FILES"));
  /** Conversations and the channels that the person visited last come before all others. */
  const near = (one: Channel) => isPrivate(one) || Object.values(places()).includes(one.id);
  const found = createMemo(() =>
    Object.values(channels)
      .filter(takes)
      .map((one) => ({ one, fit: fit(channelName(one), query()) }))
      .filter((each) => each.fit > 0)
      .sort((a, b) => b.fit - a.fit || Number(near(b.one)) - Number(near(a.one)) || compare(lastOf(b.one), lastOf(a.one)))
      .slice(0, MOST)
      .map((each) => each.one),
  );
  const first = (event: KeyboardEvent) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    if (found()[0]) props.onChoose(found()[0] as Channel);
  };
  return (
    <>
      <TextField type="search" label={text.find} autocomplete="off" value={query()} onInput={(event) => setQuery(event.currentTarget.value)} onKeyDown={first} />
      <ul class={styles.places} aria-label={text.places} data-several={props.chosen && ""}>
        <For each={found()} fallback={<li class="soft">{text.nothing}</li>}>
          {(one, index) => (
            <li>
              {/* A focused search field would open the keyboard over the list. */}
              <button type="button" autofocus={index() === 0} aria-pressed={props.chosen?.includes(one.id)} onClick={() => props.onChoose(one)}>
                <Show when={!props.chosen?.includes(one.id)} fallback={<Icon name="check" />}>
                  <Show when={isPrivate(one)} fallback={<Icon name={channelIcon(one)} />}>
                    <PrivateFace channel={one} size={24} />
                  </Show>
                </Show>
                <span class="cut">{channelName(one)}</span>
                <span class="cut soft small">{guilds[one.guild_id ?? ""]?.name}</span>
              </button>
            </li>
          )}
        </For>
      </ul>
    </>
  );
}
