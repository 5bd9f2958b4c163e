// The frame around the content of a forward, with a link for those who can see the original.
import { type JSX, Show } from "solid-js";
import { meetThread } from "../../../actions/threads/meeting.ts";
import { stamp } from "../../../core/time/time.ts";
import type { Message } from "../../../core/api/types.ts";
import { copies } from "../../../i18n/copies.ts";
import { channelName, channels, isPrivate } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { today } from "../../../store/time/clock.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { jumpTo } from "../jump.ts";
import styles from "./copies.module.css";

/** `message` has the reference of the forward, and the content and time of the original. */
export function Forwarded(props: { message: Message; children: JSX.Element }): JSX.Element {
  const source = () => channels[props.message.message_reference?.channel_id ?? ""];
  meetThread(() => guilds[props.message.message_reference?.guild_id ?? ""] && props.message.message_reference?.channel_id);
  const place = () => {
    const channel = source();
    if (!channel || isPrivate(channel)) return channel ? channelName(channel) : "";
    const elsewhere = channel.guild_id !== channels[props.message.channel_id]?.guild_id;
    return `${elsewhere ? `${guilds[channel.guild_id ?? ""]?.name} ` : ""}#${channelName(channel)}`;
  };
  return (
    <blockquote class={styles.forwarded}>
      <p class={styles.mark}>
        <Icon name="forward" size={14} /> {copies.forward.mark}
      </p>
      {props.children}
      <Show when={source()}>
        {(channel) => (
          <button type="button" class={styles.source} onClick={() => jumpTo({ channel_id: channel().id, id: props.message.message_reference?.message_id ?? "" })}>
            {copies.forward.from({ place: place(), time: stamp(Date.parse(props.message.timestamp), today()) })}
          </button>
        )}
      </Show>
    </blockquote>
  );
}
