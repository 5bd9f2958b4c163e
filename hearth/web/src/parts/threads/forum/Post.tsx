// A post in the list or gallery of its forum: who asked what, its state, who replied last, and a picture.
import { type JSX, Show } from "solid-js";
import { react } from "../../../actions/messages/messages.ts";
import { meetThread } from "../../../actions/threads/meeting.ts";
import { previewUrl } from "../../../core/messages/media/preview.ts";
import { coverOf } from "../../../core/messages/media/pictured.ts";
import { fromFirstHit, type Piece } from "../../../core/threads/excerpt.ts";
import { isArchived } from "../../../core/threads/threads.ts";
import type { Channel, Emoji, Id, Message } from "../../../core/api/types.ts";
import { forums as text } from "../../../i18n/forums.ts";
import { moves } from "../../../i18n/moves.ts";
import { channelName, channels, may } from "../../../store/guilds/channels.ts";
import { authorName } from "../../../store/guilds/guilds.ts";
import { messages } from "../../../store/messages/messages.ts";
import { place } from "../../../store/shell/place.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { users } from "../../../store/users/users.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { AppMark, AuthorFace } from "../../users/Face.tsx";
import { type Marker, MessagePreview } from "../../messages/markup/Markdown.tsx";
import markdown from "../../messages/markup/Markdown.module.css";
import { plainText, previewSource } from "../../messages/markup/plainText.ts";
import message from "../../messages/Message.module.css";
import { watchMoved } from "../../messages/moves/follow.ts";
import { placeName } from "../../messages/moves/placeName.ts";
import { EmojiImage } from "../../messages/reactions/Reactions.tsx";
import { lastActive } from "../lastActive.ts";
import { Marks } from "../Marks.tsx";
import { menuAt } from "../menuAt.tsx";
import { followThread } from "../navigation.ts";
import { isLocked, pathOf } from "../rights.ts";
import card from "../threads.module.css";
import styles from "./Forum.module.css";
import { AppliedTags, emojiOf, Solved } from "./Tags.tsx";
import { speakerName } from "../../../store/messages/speakers.ts";

const GALLERY_SIZE = { width: 360, height: 180 };
const LIST_SIZE = { width: 72, height: 72 };

interface Props {
  post: Channel;
  forum: Channel;
  gallery: boolean;
  /** Finds the words of the search, if there is one. */
  marker?: Marker;
  /** The message in which the search found them. */
  matchId?: Id;
}

export function Post(props: Props): JSX.Element {
  const menu = menuAt(() => props.post, card.more);
  const guildId = props.forum.guild_id;
  // A merge takes the first message away, and locks the post.
  const first = () => (messages[props.post.id]?.channel_id === props.post.id ? messages[props.post.id] : undefined);
  const moved = watchMoved(guildId, () => (isLocked(props.post) && !first() ? props.post.id : undefined));
  const mergedId = () => (moved()?.channel_id === props.post.id ? undefined : moved()?.channel_id);
  meetThread(mergedId);
  const asker = () => {
    const author = users[props.post.owner_id ?? ""];
    return first() ?? (author && { author });
  };
  const previewed = () => messages[props.matchId ?? ""] ?? first();
  const blocked = () => isBlocked(first()?.author.id ?? "");
  const picture = () => {
    const message = first();
    return message && !blocked() ? coverOf(message) : undefined;
  };
  return (
    <li class={styles.post}>
      <div class={styles.asker}>
        <Show when={asker()}>{(message) => <AuthorFace message={message()} guildId={guildId} size={32} />}</Show>
      </div>
      <div class={styles.words}>
        <h3>
          <a
            class={card.title}
            href={pathOf(props.post)}
            aria-current={place().thread === props.post.id || undefined}
            onClick={(event) => followThread(event, props.post)}
            {...menu.handlers}
          >
            <Highlighted pieces={props.marker?.(channelName(props.post)) ?? [[channelName(props.post), false]]} />
          </a>
        </h3>
        <Show when={previewed()}>{(one) => <Preview message={one()} guildId={guildId} marker={props.marker} />}</Show>
        <Show when={channels[mergedId() ?? ""]}>
          {(target) => (
            <p class={styles.preview}>
              <span>{moves.mergedInto({ place: <bdi>{placeName(target())}</bdi> })}</span>
            </p>
          )}
        </Show>
        <div class={`${card.meta} ${styles.meta}`}>
          <Solved post={props.post} />
          <AppliedTags post={props.post} />
          <Marks thread={props.post} />
          <Show when={first()}>{(one) => <Reaction message={one()} post={props.post} forum={props.forum} />}</Show>
          <Show when={!mergedId()}>
            <Activity post={props.post} />
          </Show>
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

function Highlighted(props: { pieces: Piece[] }): JSX.Element {
  return <>{props.pieces.map(([piece, isHit]) => (isHit ? <mark class={markdown.hit}>{piece}</mark> : piece))}</>;
}

/** A message's start, or the part of it that has the words of a search. */
function Preview(props: { message: Message; guildId?: Id; marker?: Marker }): JSX.Element {
  const hits = () => {
    if (!props.marker || isBlocked(props.message.author.id)) return undefined;
    return fromFirstHit(props.marker(plainText(previewSource(props.message), props.guildId)));
  };
  return (
    <p class={styles.preview}>
      <bdi>{speakerName(props.guildId, props.message)}</bdi> <AppMark message={props.message} />{" "}
      <Show when={hits()} fallback={<MessagePreview message={props.message} guildId={props.guildId} />}>
        {(pieces) => (
          <span dir="auto">
            <Highlighted pieces={pieces()} />
          </span>
        )}
      </Show>
    </p>
  );
}

/** The author and time of the last reply, and the number of replies. */
function Activity(props: { post: Channel }): JSX.Element {
  const guildId = props.post.guild_id;
  const replier = () => users[props.post.last_reply?.author_id ?? ""];
  return (
    <span class={styles.activity}>
      <Show when={replier()}>
        {(user) => (
          <span class={styles.replier} role="img" aria-label={text.lastReply({ name: authorName(guildId, user()) })}>
            <AuthorFace message={{ author: user() }} guildId={guildId} size={20} />
            <bdi class="cut">{authorName(guildId, user())}</bdi>
          </span>
        )}
      </Show>
      <span>{text.replies({ count: props.post.message_count ?? 0 })}</span>
      <span>{lastActive(props.post)}</span>
    </span>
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
