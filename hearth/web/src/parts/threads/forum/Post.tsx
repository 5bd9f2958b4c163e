// A post in the list or gallery of its forum: title, tags, the start of its first message, and a picture.
import { type JSX, Show } from "solid-js";
import { react } from "../../../actions/messages/messages.ts";
import { previewUrl } from "../../../core/messages/media/preview.ts";
import { coverOf } from "../../../core/messages/media/pictured.ts";
import { isArchived } from "../../../core/threads/threads.ts";
import type { Channel, Emoji, Message } from "../../../core/api/types.ts";
import { forums as text } from "../../../i18n/forums.ts";
import { channelName, may } from "../../../store/guilds/channels.ts";
import { authorName } from "../../../store/guilds/guilds.ts";
import { messages } from "../../../store/messages/messages.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { AppMark } from "../../users/Face.tsx";
import { MessagePreview } from "../../messages/markup/Markdown.tsx";
import message from "../../messages/Message.module.css";
import { EmojiImage } from "../../messages/reactions/Reactions.tsx";
import { lastActive } from "../lastActive.ts";
import { Marks } from "../Marks.tsx";
import { menuAt } from "../menuAt.tsx";
import { followThread } from "../navigation.ts";
import { pathOf } from "../rights.ts";
import card from "../threads.module.css";
import styles from "./Forum.module.css";
import { AppliedTags, emojiOf } from "./Tags.tsx";

const GALLERY_SIZE = { width: 360, height: 180 };
const LIST_SIZE = { width: 84, height: 84 };

export function Post(props: { post: Channel; forum: Channel; gallery: boolean }): JSX.Element {
  const menu = menuAt(() => props.post, card.more);
  const guildId = props.forum.guild_id;
  const first = () => messages[props.post.id];
  const blocked = () => isBlocked(first()?.author.id ?? "");
  const picture = () => {
    const message = first();
    return message && !blocked() ? coverOf(message) : undefined;
  };
  return (
    <li class={`${card.card} ${styles.post}`}>
      <div class={styles.words}>
        <h3>
          <a class={card.title} href={pathOf(props.post)} onClick={(event) => followThread(event, props.post)} {...menu.handlers}>
            {channelName(props.post)}
          </a>
        </h3>
        <Show when={first()}>
          {(one) => (
            <p class={styles.preview}>
              <bdi>{authorName(guildId, one().author)}</bdi> <AppMark message={one()} /> <MessagePreview message={one()} guildId={guildId} />
            </p>
          )}
        </Show>
        <div class={card.meta}>
          <Show when={first()}>{(one) => <Reaction message={one()} post={props.post} forum={props.forum} />}</Show>
          <AppliedTags post={props.post} />
          <Marks thread={props.post} />
          <span>{text.replies({ count: props.post.message_count ?? 0 })}</span>
          <span>{lastActive(props.post)}</span>
        </div>
      </div>
      <Show when={picture() || props.gallery}>
        <div class={styles.picture}>
          <Show when={picture()} fallback={<Icon name="forum" size={40} />}>
            {(file) => <img src={previewUrl(file(), props.gallery ? GALLERY_SIZE : LIST_SIZE, { cover: true, still: true })} alt={file().description ?? ""} loading="lazy" decoding="async" />}
          </Show>
        </div>
      </Show>
      <menu.Button />
    </li>
  );
}

/** The forum's default reaction, or else the first reaction to the post. */
function Reaction(props: { message: Message; post: Channel; forum: Channel }): JSX.Element {
  const emoji = () => emojiOf(props.forum.default_reaction_emoji, props.forum.guild_id) ?? props.message.reactions?.[0]?.emoji;
  const given = () => props.message.reactions?.find((one) => (one.emoji.id ?? one.emoji.name) === (emoji()?.id ?? emoji()?.name));
  const can = () => !isArchived(props.post) && (given() !== undefined || may(props.post, "ADD_REACTIONS"));
  const toggle = ({ id, name }: Emoji) => void attempt(() => react(props.message, { id, name }, !given()?.me));
  return (
    <Show when={(can() || given()) && emoji()}>
      {(one) => (
        <button
          type="button"
          class={`${message.reaction} ${styles.reaction}`}
          aria-pressed={given()?.me ?? false}
          aria-label={text.react({ emoji: one().name ?? "", count: given()?.count ?? 0 })}
          disabled={!can()}
          onClick={() => toggle(one())}
        >
          <EmojiImage emoji={one()} />
          {given()?.count}
        </button>
      )}
    </Show>
  );
}
