// A search among the channels and conversations in which the person can write.
import { createMemo, createSignal, For, type JSX, on, Show } from "solid-js";
import type { Channel, Id } from "../../../core/api/types.ts";
import { app } from "../../../i18n/app.ts";
import { channelName, hasMessageAccess, isPrivate, isWritten, may } from "../../../store/guilds/channels.ts";
import { TextField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { channelIcon } from "../../guilds/channels/ChannelTree.tsx";
import { PrivateFace } from "../../users/Face.tsx";
import { listPlaces, rankDestinations } from "../../shell/keyboard/destinations.ts";
import styles from "./Share.module.css";
import { isEncrypted } from "../../../store/e2ee/keys.ts";

const text = app.share;

interface Props {
  /** Lists only channels that take files. */
  files?: boolean;
  /** Leaves out encrypted conversations. */
  plain?: boolean;
  /** Decides what is listed, in place of the right to write. */
  takes?: (channel: Channel) => boolean;
  label?: string;
  /** Replaces the community and category after a name. */
  noteOf?: (channel: Channel) => string;
  /** Makes each channel a switch. */
  chosen?: Id[];
  onChoose: (channel: Channel) => void;
  onQuery?: (query: string) => void;
}

export function Places(props: Props): JSX.Element {
  const [query, setQuery] = createSignal("");
  const takes = (one: Channel) => isWritten(one) && hasMessageAccess(one) && may(one, "SEND_MESSAGES") && (!props.files || may(one, "ATTACH_FILES"));
  const destinations = createMemo(() => listPlaces().filter(({ channel }) => channel && (props.takes ?? takes)(channel) && !(props.plain && isEncrypted(channel.id))));
  const found = createMemo(on([destinations, query], ([all, typed]) => rankDestinations(all, typed, undefined).flatMap(({ channel }) => channel ?? [])));
  const search = (typed: string) => {
    setQuery(typed);
    props.onQuery?.(typed);
  };
  const first = (event: KeyboardEvent) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    if (found()[0]) props.onChoose(found()[0] as Channel);
  };
  return (
    <>
      <TextField type="search" label={props.label ?? text.find} autocomplete="off" value={query()} onInput={(event) => search(event.currentTarget.value)} onKeyDown={first} />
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
                <span class="cut soft small">{props.noteOf?.(one) ?? destinations().find(({ channel }) => channel === one)?.note}</span>
              </button>
            </li>
          )}
        </For>
      </ul>
    </>
  );
}
