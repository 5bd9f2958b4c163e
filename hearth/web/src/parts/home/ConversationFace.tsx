// The picture of a conversation in a list that spans communities.
import { type JSX, Show } from "solid-js";
import { iconUrl } from "../../core/api/cdn.ts";
import type { Channel } from "../../core/api/types.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { PrivateFace } from "../users/Face.tsx";

export function ConversationFace(props: { channel: Channel; size: number; status: boolean }): JSX.Element {
  return (
    <Show
      when={guilds[props.channel.guild_id ?? ""]}
      fallback={<PrivateFace channel={props.channel} size={props.size} status={props.status} />}
    >
      {(guild) => <Avatar id={guild().id} name={guild().name} src={iconUrl(guild())} size={props.size} square />}
    </Show>
  );
}
