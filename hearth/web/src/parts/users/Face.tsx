// The picture of a user, and of a DM or group.
import { type JSX, Show } from "solid-js";
import { groupIconUrl } from "../../core/api/cdn.ts";
import { type Channel, ChannelType, isWebhook, type Message, type User } from "../../core/api/types.ts";
import { messages as words } from "../../i18n/messages.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { authorName, nameIn } from "../../store/guilds/guilds.ts";
import { avatarIn } from "../../store/users/avatars.ts";
import { knownStatusOf } from "../../store/users/strangers.ts";
import { users } from "../../store/users/users.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import styles from "../messages/Message.module.css";
import { GuestTag } from "./GuestTag.tsx";

export function Face(props: { id: string; guildId?: string; size?: number; status?: boolean }): JSX.Element {
  return (
    <Avatar
      id={props.id}
      name={nameIn(props.guildId, props.id)}
      src={avatarIn(props.guildId, users[props.id])}
      size={props.size}
      status={props.status ? knownStatusOf(props.id, props.guildId) : undefined}
    />
  );
}

/** The picture of a message's author. */
export function AuthorFace(props: { author: User; guildId?: string; size?: number }): JSX.Element {
  return (
    <Avatar
      id={props.author.id}
      name={authorName(props.guildId, props.author)}
      src={avatarIn(props.guildId, (!isWebhook(props.author) && users[props.author.id]) || props.author)}
      size={props.size}
    />
  );
}

type Authored = Pick<Message, "author" | "bridge">;

/** Return the mark of a message that wasn't written on this server. */
export const originOf = (message: Authored): string | false | undefined => (message.bridge === "inbound" ? "Discord" : message.author.imported && words.imported);

/** Tells a webhook or an imported author from a member with the same name. */
export function AppMark(props: { message: Authored }): JSX.Element {
  if ((users[props.message.author.id] ?? props.message.author).guest) return <GuestTag />;
  return <>{(isWebhook(props.message.author) || originOf(props.message)) && <span class={styles.bot}>{originOf(props.message) || words.app}</span>}</>;
}

export function PrivateFace(props: { channel: Channel; size: number; status?: boolean }): JSX.Element {
  return (
    <Show
      when={props.channel.type === ChannelType.GROUP_DM}
      fallback={<Face id={props.channel.recipient_ids?.[0] ?? props.channel.id} size={props.size} status={props.status ?? true} />}
    >
      <Avatar id={props.channel.id} name={channelName(props.channel)} src={groupIconUrl(props.channel)} icon="people" size={props.size} />
    </Show>
  );
}
