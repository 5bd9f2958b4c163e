// The tags of a forum: on a post, beside its Solved mark, and as buttons to choose from.
import { For, type JSX, Show } from "solid-js";
import { ChannelFlag, type EmojiChoice, type Tag } from "../../../core/threads/threads.ts";
import type { Channel, Emoji, Id } from "../../../core/api/types.ts";
import { forums as text } from "../../../i18n/forums.ts";
import { may } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { EmojiImage } from "../../messages/reactions/Reactions.tsx";
import { parentOf } from "../rights.ts";
import styles from "./Tags.module.css";

/** Maximum tags of a post. */
const MOST = 5;

/** Return the emoji of a tag or of the default reaction, unless it has none or it was deleted. */
export function emojiOf(choice: EmojiChoice | null | undefined, guildId: Id | undefined): Emoji | undefined {
  if (choice?.emoji_id) return guilds[guildId ?? ""]?.emojis.find((one) => one.id === choice.emoji_id);
  return choice?.emoji_name ? { id: null, name: choice.emoji_name } : undefined;
}

export const requiresTag = (forum: Channel): boolean => Boolean((forum.flags ?? 0) & ChannelFlag.REQUIRE_TAG);

function Label(props: { tag: Tag; guildId?: Id }): JSX.Element {
  return (
    <>
      <Show when={emojiOf(props.tag, props.guildId)}>
        {(emoji) => (
          <span class={styles.emoji} aria-hidden="true">
            <EmojiImage emoji={emoji()} />
          </span>
        )}
      </Show>
      <span class="cut">{props.tag.name}</span>
    </>
  );
}

export function AppliedTags(props: { post: Channel }): JSX.Element {
  return (
    <For each={parentOf(props.post)?.available_tags?.filter((tag) => props.post.applied_tags?.includes(tag.id))}>
      {(tag) => (
        <span class={styles.tag}>
          <Label tag={tag} guildId={props.post.guild_id} />
        </span>
      )}
    </For>
  );
}

const isSolved = (post: Channel): boolean => Boolean(post.solved && parentOf(post)?.questions);

export function Solved(props: { post: Channel }): JSX.Element {
  return (
    <Show when={isSolved(props.post)}>
      <span class={`${styles.tag} ${styles.solved}`}>
        <Icon name="check" size={14} />
        {text.status.solved}
      </span>
    </Show>
  );
}

interface Choosing {
  forum: Channel;
  chosen: Id[];
  onChange: (chosen: Id[]) => void;
}

/** Return the IDs of tags that a forum still has. */
export const existing = (forum: Channel, ids: Id[]): Id[] => ids.filter((id) => forum.available_tags?.some((tag) => tag.id === id));

export function TagButtons(props: Choosing & { label: string; fixed?: (tag: Tag) => boolean }): JSX.Element {
  const has = (tag: Tag) => props.chosen.includes(tag.id);
  const toggle = (tag: Tag) => props.onChange(existing(props.forum, has(tag) ? props.chosen.filter((id) => id !== tag.id) : [...props.chosen, tag.id]));
  return (
    <div class={styles.buttons} role="group" aria-label={props.label}>
      <For each={props.forum.available_tags}>
        {(tag) => (
          <button type="button" class={styles.tag} aria-pressed={has(tag)} disabled={props.fixed?.(tag)} onClick={() => toggle(tag)}>
            <Label tag={tag} guildId={props.forum.guild_id} />
          </button>
        )}
      </For>
    </div>
  );
}

/** The field for the tags of a post. */
export function PostTags(props: Choosing): JSX.Element {
  const label = () => (requiresTag(props.forum) ? text.new.tagsRequired : text.new.tags);
  const isFull = () => existing(props.forum, props.chosen).length >= MOST;
  const fixed = (tag: Tag) => (tag.moderated && !may(props.forum, "MANAGE_THREADS")) || (isFull() && !props.chosen.includes(tag.id));
  return (
    <Show when={props.forum.available_tags?.length}>
      <div class={styles.field}>
        <span aria-hidden="true">{label()}</span>
        <TagButtons {...props} label={label()} fixed={fixed} />
      </div>
    </Show>
  );
}
