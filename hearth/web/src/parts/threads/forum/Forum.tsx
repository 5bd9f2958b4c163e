// A forum or media channel: its guidelines, the search that becomes a new post, tags to filter by, and the posts.
import { createEffect, createSignal, For, type JSX, onCleanup, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { read } from "../../../actions/messages/messages.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { forums as text } from "../../../i18n/forums.ts";
import { lost } from "../../../i18n/lost.ts";
import { may } from "../../../store/guilds/channels.ts";
import { keep, read as readStored, remembered } from "../../../store/shell/kept.ts";
import { draftOf as unsentText, unsentIn } from "../../../store/messages/outbox.ts";
import { forgetFirstMessages, keepFirstMessages } from "../../../store/threads/posts.ts";
import { hasNews } from "../../../store/notifications/reads.ts";
import { uploadsIn } from "../../../store/messages/uploads.ts";
import { Button } from "../../../ui/Button.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { draftOf } from "../../shell/drafts.ts";
import { whyHeld } from "../../moderation/held.ts";
import { KeptText } from "../../messages/KeptText.tsx";
import { Markdown } from "../../messages/markup/Markdown.tsx";
import { FindField } from "../FindField.tsx";
import { foundThreads } from "../found.ts";
import { ListEnd } from "../ListEnd.tsx";
import { attention } from "../../messages/timeline/attention.ts";
import styles from "./Forum.module.css";
import { NewPost } from "./NewPost.tsx";
import { Post } from "./Post.tsx";
import { existing, TagButtons } from "./Tags.tsx";
import { noteWriting } from "../../../store/community/notice.ts";
import { keepInEntry } from "../../../ui/history/entries.ts";
import { myId } from "../../../store/users/session.ts";

/** How a person looks at a forum, where that differs from the forum's settings. */
interface View {
  newest?: boolean;
  gallery?: boolean;
  allTags?: boolean;
}

const [views, keepViews] = remembered<Record<Id, View>>("forums", {});
/** The tags that each forum is filtered by. They stay while the person reads a post. */
const [filters, setFilters] = createStore<Record<Id, Id[]>>({});

export default function Forum(props: { forum: Channel }): JSX.Element {
  const { forum } = props;
  const { id } = forum;
  const title = draftOf(`${id}.title`, () => "");
  // The same text is the search or a new post's title. Only a title is stored, like the rest of its draft.
  const titleKey = `postTitle.${myId()}.${id}`;
  const unsentTitle = readStored<string>(titleKey, "");
  if (unsentTitle) title.set(unsentTitle);
  createEffect((before: string) => {
    if (title() !== before) noteWriting(id, "title", before !== "", title() !== "");
    return title();
  }, title());
  const [writing, setWriting] = createSignal(Boolean(unsentTitle || unsentText(id) || uploadsIn(id).length));
  createEffect(() => writing() && keep(titleKey, title() || null));
  const [spot, setSpot] = createSignal<Spot | null>(null);
  let frame!: HTMLDivElement;
  const mayPost = () => may(forum, "SEND_MESSAGES");
  const isWriting = () => writing() && mayPost();
  const view = (): Required<View> => ({
    newest: forum.default_sort_order === 1,
    gallery: forum.default_forum_layout ? forum.default_forum_layout === 2 : forum.type === ChannelType.MEDIA,
    allTags: forum.default_tag_setting === "match_all",
    ...views()[id],
  });
  keepInEntry(`forum.${id}.tags`, () => [...(filters[id] ?? [])], (saved) => setFilters(id, saved));
  const tags = () => (isWriting() ? [] : existing(forum, filters[id] ?? []));
  const found = foundThreads(
    id,
    () => ({ name: title().trim(), tag: tags(), tag_setting: view().allTags ? "match_all" : "match_some", sort_by: view().newest ? "creation_time" : "last_message_time" }),
    (page) => keepFirstMessages(page.first_messages ?? []),
  );
  onCleanup(forgetFirstMessages);
  const looking = attention();
  createEffect(() => hasNews(forum) && looking() && read(id));

  const choice = (key: keyof View, off: string, on: string): MenuItem[] =>
    [off, on].map((words, at) => ({
      text: words,
      checked: view()[key] === Boolean(at),
      apart: !at && key !== "newest",
      run: () => keepViews({ ...views(), [id]: { ...views()[id], [key]: Boolean(at) } }),
    }));
  const items = () => [
    ...choice("newest", text.byActivity, text.byCreation),
    ...choice("gallery", text.list, text.gallery),
    ...(forum.available_tags?.length ? choice("allTags", text.someTags, text.allTags) : []),
  ];
  const stopWriting = () => {
    setWriting(false);
    keep(titleKey, null);
    frame.querySelector<HTMLElement>("input[type=search]")?.focus();
  };
  const searching = () => Boolean(title().trim() || tags().length);

  return (
    <div ref={frame} class={styles.frame}>
      <div class={styles.page}>
        <Show when={forum.topic}>
          {(topic) => (
            <details class={styles.guidelines} open={isWriting()}>
              <summary>{text.guidelines}</summary>
              <Markdown text={topic()} guildId={forum.guild_id} />
            </details>
          )}
        </Show>
        <Show when={!isWriting()} fallback={<NewPost forum={forum} title={title} onClose={stopWriting} />}>
          <div class={styles.row}>
            <FindField label={text.find} value={title()} onInput={title.set} />
            <Show when={mayPost()}>
              <Button kind="primary" icon="plus" onClick={() => setWriting(true)}>
                {text.new.action}
              </Button>
            </Show>
          </div>
          <div class={styles.filters}>
            <TagButtons label={text.filter} forum={forum} chosen={tags()} onChange={(chosen) => setFilters(id, chosen)} />
            <Button kind="quiet" icon="sort" aria-haspopup="menu" aria-expanded={spot() !== null} onClick={(event) => setSpot(below(event.currentTarget, true))}>
              {text.view}
            </Button>
          </div>
          <Show when={!mayPost()}>
            <p class="soft small">{whyHeld(forum.guild_id) ?? text.closed}</p>
            <Show when={unsentIn(id)}>{(unsent) => <KeptText text={unsent()} guildId={forum.guild_id} note={lost.keptHere} />}</Show>
          </Show>
        </Show>
        <h2 class={isWriting() && searching() && found.threads().length ? styles.heading : "unseen"}>{isWriting() && searching() ? text.similar : text.posts}</h2>
        <ul class={styles.posts} data-gallery={view().gallery || undefined} aria-busy={found.phase() === "loading"}>
          <For each={found.threads()}>{(post) => <Post post={post} forum={forum} gallery={view().gallery} />}</For>
        </ul>
        <Show when={!isWriting()}>
          <ListEnd found={found} icon="forum" nothing={searching() ? text.noMatch : text.none} />
        </Show>
      </div>
      <Show when={spot()}>{(at) => <Menu label={text.view} at={at()} items={items()} onClose={() => setSpot(null)} />}</Show>
    </div>
  );
}
