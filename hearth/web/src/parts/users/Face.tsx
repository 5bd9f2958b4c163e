// The picture of a user, and of a DM or group.
import { type JSX, Show } from "solid-js";
import { avatarUrl, groupIconUrl } from "../../core/api/cdn.ts";
import { type Channel, ChannelType, type Character, isWebhook, type Message } from "../../core/api/types.ts";
import { messages as words } from "../../i18n/messages.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { authorName, nameIn } from "../../store/guilds/guilds.ts";
import { avatarIn } from "../../store/users/avatars.ts";
import { knownStatusOf } from "../../store/users/strangers.ts";
import { users } from "../../store/users/users.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import styles from "../messages/Message.module.css";
import { GuestTag } from "./GuestTag.tsx";
import { characterOf, speakerName } from "../../store/messages/speakers.ts";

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

export function CharacterFace(props: { character: Character; size?: number }): JSX.Element {
  return <Avatar id={props.character.id} name={props.character.name} src={avatarUrl(props.character)} size={props.size} />;
}

/** The picture of a message's character or author. */
export function AuthorFace(props: { message: Authored; guildId?: string; size?: number }): JSX.Element {
  const author = () => props.message.author;
  const character = () => characterOf(props.message);
  return (
    <Avatar
      id={(character() ?? author()).id}
      name={speakerName(props.guildId, props.message)}
      src={character() ? avatarUrl(character()) : avatarIn(props.guildId, (!isWebhook(author()) && users[author().id]) || author())}
      size={props.size}
    />
  );
}

type Authored = Pick<Message, "author" | "bridge" | "character">;

/** Return the mark of a message that wasn't written on this server. */
export const originOf = (message: Authored): string | false | undefined => (message.bridge === "inbound" ? "Discord" : message.author.imported && words.imported);

/** The account behind a character. */
export function AccountMark(props: { name: string }): JSX.Element {
  return <bdi class={`${styles.bot} ${styles.account}`}>{props.name}</bdi>;
}

/** Tells a character, a webhook or an imported author from a member with the same name. */
export function AppMark(props: { message: Authored & Pick<Message, "channel_id"> }): JSX.Element {
  if ((users[props.message.author.id] ?? props.message.author).guest) return <GuestTag />;
  return (
    <>
      {characterOf(props.message) && <AccountMark name={authorName(channels[props.message.channel_id]?.guild_id, props.message.author)} />}
      {(isWebhook(props.message.author) || originOf(props.message)) && <span class={styles.bot}>{originOf(props.message) || words.app}</span>}
    </>
  );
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
