// The settings of a channel for its threads. A forum also has tags, a default reaction, an order and a layout.
import { Index, type JSX, Show } from "solid-js";
import { ChannelFlag, isForum, type Tag, type ThreadDefaults } from "../../../core/threads/threads.ts";
import { type Channel, ChannelType } from "../../../core/api/types.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { forums } from "../../../i18n/forums.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { SelectField, Switch } from "../../../ui/Field.tsx";
import field from "../../../ui/Field.module.css";
import { sending } from "../../../ui/sending.ts";
import { ArchiveField, SlowField } from "../TimeFields.tsx";
import { EmojiButton } from "./EmojiButton.tsx";
import type { ThreadDraft } from "./threadDraft.ts";
import styles from "./ThreadSettings.module.css";

const text = forums.settings;

/** Maximum tags of a forum. */
const MOST_TAGS = 20;
/** Minutes until threads are archived in a channel without a setting. */
const ARCHIVE_MINUTES = 4320;

export function ThreadSettings(props: { channel: Channel; draft: ThreadDraft; onSave: () => Promise<void> }): JSX.Element {
  const { channel } = props;
  const { values: now, set, hasOpenTag, requiresTag: required, flagsWith } = props.draft;
  const tags = () => now().available_tags ?? [];
  const setTag = (at: number, more: Partial<Tag>) => set({ available_tags: tags().map((tag, i) => (i === at ? { ...tag, ...more } : tag)) });
  let list!: HTMLUListElement;

  const addTag = () => {
    set({ available_tags: [...tags(), { name: "", moderated: false, emoji_id: null, emoji_name: null }] });
    list.querySelector<HTMLElement>("li:last-child input")?.focus();
  };
  const { busy, error, send } = sending(() => props.onSave());
  return (
    <>
      <Show when={isForum(channel)}>
        <Switch label={text.questions} hint={text.questionsHint} checked={Boolean(now().questions)} onChange={(questions) => set({ questions })} />
        <section class={styles.tags} aria-label={text.tags}>
          <h3>{text.tags}</h3>
          <p class="soft small">{text.tagsHint}</p>
          <ul ref={list}>
            <Index each={tags()}>
              {(tag, at) => (
                <li>
                  <EmojiButton label={text.tagEmoji({ number: at + 1 })} guildId={channel.guild_id} value={tag()} onChange={(emoji) => setTag(at, emoji)} />
                  <input class={field.input} dir="auto" maxlength="50" aria-label={text.tagName({ number: at + 1 })} value={tag().name} onInput={(event) => setTag(at, { name: event.currentTarget.value })} />
                  <IconButton icon="shield" label={text.tagModerated({ number: at + 1 })} pressed={tag().moderated} onClick={() => setTag(at, { moderated: !tag().moderated })} />
                  <IconButton icon="trash" label={text.tagRemove({ number: at + 1 })} onClick={() => set({ available_tags: tags().filter((_, i) => i !== at) })} />
                  <Show when={tag().moderated}>
                    <span class="soft small">{text.moderated}</span>
                  </Show>
                </li>
              )}
            </Index>
          </ul>
          <Button icon="plus" disabled={tags().length >= MOST_TAGS} onClick={addTag}>
            {text.addTag}
          </Button>
        </section>
        <Switch label={text.requireTag} hint={hasOpenTag() ? text.requireHint : text.requireNeeds} checked={required()} disabled={!hasOpenTag()} onChange={(on) => set({ flags: flagsWith(ChannelFlag.REQUIRE_TAG, on) })} />
        <Show when={channel.type === ChannelType.MEDIA}>
          <Switch label={text.hideDownloads} hint={text.hideDownloadsHint} checked={Boolean((now().flags ?? 0) & ChannelFlag.HIDE_DOWNLOADS)} onChange={(on) => set({ flags: flagsWith(ChannelFlag.HIDE_DOWNLOADS, on) })} />
        </Show>
        <div class={styles.reaction}>
          <div class="grow">
            <p>{text.reaction}</p>
            <p class="soft small">{text.reactionHint}</p>
          </div>
          <EmojiButton label={text.reaction} guildId={channel.guild_id} value={now().default_reaction_emoji} onChange={(default_reaction_emoji) => set({ default_reaction_emoji })} />
        </div>
        <div class={styles.pair}>
          <SelectField label={text.order} options={[["0", forums.byActivity], ["1", forums.byCreation]]} value={String(now().default_sort_order ?? 0)} onChange={(event) => set({ default_sort_order: Number(event.currentTarget.value) })} />
          <SelectField
            label={text.layout}
            options={[["1", forums.list], ["2", forums.gallery]]}
            value={String(now().default_forum_layout || (channel.type === ChannelType.MEDIA ? 2 : 1))}
            onChange={(event) => set({ default_forum_layout: Number(event.currentTarget.value) })}
          />
        </div>
        <SelectField
          label={text.match}
          options={[["match_some", forums.someTags], ["match_all", forums.allTags]]}
          value={now().default_tag_setting}
          onChange={(event) => set({ default_tag_setting: event.currentTarget.value as ThreadDefaults["default_tag_setting"] })}
        />
      </Show>
      <ArchiveField value={now().default_auto_archive_duration ?? ARCHIVE_MINUTES} onChange={(default_auto_archive_duration) => set({ default_auto_archive_duration })} />
      <SlowField label={isForum(channel) ? text.slowInPosts : text.slowThreads} value={now().default_thread_rate_limit_per_user ?? 0} onChange={(default_thread_rate_limit_per_user) => set({ default_thread_rate_limit_per_user })} />
      <div class={styles.foot}>
        <p class="bad small grow" role="alert">
          {error()}
        </p>
        <Button kind="primary" busy={busy()} onClick={() => void send()}>
          {dialogs.save}
        </Button>
      </div>
    </>
  );
}
