// A forum or media channel: its guidelines, the search that becomes a new post, filters, and the posts.
import { createEffect, createMemo, createSignal, For, type JSX, onCleanup, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { read } from "../../../actions/messages/messages.ts";
import type { ThreadQuery } from "../../../actions/threads/threads.ts";
import { marker } from "../../../core/messages/search.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { forums as text } from "../../../i18n/forums.ts";
import { lost } from "../../../i18n/lost.ts";
import { search as searchText } from "../../../i18n/search.ts";
import { may } from "../../../store/guilds/channels.ts";
import { keep, read as readStored, remembered } from "../../../store/shell/kept.ts";
import { place } from "../../../store/shell/place.ts";
import { draftOf as unsentText, unsentIn } from "../../../store/messages/outbox.ts";
import { forgetCardMessages, keepCardMessages } from "../../../store/threads/posts.ts";
import { hasNews } from "../../../store/notifications/reads.ts";
import { uploadsIn } from "../../../store/messages/uploads.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { draftOf } from "../../shell/drafts.ts";
import { whyHeld } from "../../moderation/held.ts";
import { KeptText } from "../../messages/KeptText.tsx";
import { Markdown } from "../../messages/markup/Markdown.tsx";
import { FindField } from "../FindField.tsx";
import { foundThreads } from "../found.ts";
import { ListEnd } from "../ListEnd.tsx";
import { closeThread } from "../navigation.ts";
import { attention } from "../../messages/timeline/attention.ts";
import styles from "./Forum.module.css";
import { type Filter, Filters } from "./Filters.tsx";
import { NewPost } from "./NewPost.tsx";
import { Post } from "./Post.tsx";
import { existing } from "./Tags.tsx";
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
/** Each forum's filter, which stays while the person reads a post. */
const [filters, setFilters] = createStore<Record<Id, Partial<Filter>>>({});

export default function Forum(props: { forum: Channel }): JSX.Element {
  const { forum } = props;
  const { id } = forum;
  const title = draftOf(`${id}.title`, () => "");
  const search = draftOf(`${id}.search`, () => "");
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
  const [showsGuidelines, setShowsGuidelines] = createSignal(false);
  let frame!: HTMLDivElement;
  const mayPost = () => may(forum, "SEND_MESSAGES");
  const isWriting = () => writing() && mayPost();
  const view = (): Required<View> => ({
    newest: forum.default_sort_order === 1,
    gallery: forum.default_forum_layout ? forum.default_forum_layout === 2 : forum.type === ChannelType.MEDIA,
    allTags: forum.default_tag_setting === "match_all",
    ...views()[id],
  });
  const filter = (): Filter => ({
    tags: existing(forum, filters[id]?.tags ?? []),
    status: (forum.questions && filters[id]?.status) || null,
  });
  keepInEntry(`forum.${id}.filter`, filter, (saved) => setFilters(id, saved));
  const words = createMemo(() => (isWriting() ? "" : search().trim()));
  const mark = createMemo(() => (words() ? marker(words()) : undefined));
  /** For each post, the message in which the search found its words. */
  const [matchIds, setMatchIds] = createSignal<Record<Id, Id>>({});
  const [isIndexing, setIndexing] = createSignal(false);
  const query = (): ThreadQuery => ({
    text: words() || undefined,
    status: filter().status ?? undefined,
    tag: filter().tags,
    tag_setting: view().allTags ? "match_all" : "match_some",
    sort_by: view().newest ? "creation_time" : "last_message_time",
  });
  const found = foundThreads(id, query, (page, isFirstPage) => {
    const { first_messages = [], matching_messages: matches = [] } = page;
    setIndexing(Boolean(page.doing_deep_historical_index));
    keepCardMessages([...matches, ...first_messages]);
    const earlier = isFirstPage ? {} : matchIds();
    setMatchIds({ ...earlier, ...Object.fromEntries(matches.map((one) => [one.channel_id, one.id])) });
  });
  onCleanup(forgetCardMessages);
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
  /** Beside a post, buttons have room only for their icons. */
  const tip = (label: string) => place().thread && label;
  const startWriting = () => {
    // The form needs the wide column.
    if (place().thread) closeThread();
    if (search().trim()) title.set(search());
    search.clear();
    setWriting(true);
  };
  const stopWriting = () => {
    setWriting(false);
    keep(titleKey, null);
    frame.querySelector<HTMLElement>("input[type=search]")?.focus();
  };
  const nothing = () => {
    const { tags, status } = filter();
    if (words() || tags.length) return text.noMatch;
    return status ? text.noneWith[status] : text.none;
  };

  return (
    <div ref={frame} class={styles.frame}>
      <div class={styles.page}>
        <Show when={!isWriting()} fallback={[<Guidelines forum={forum} />, <NewPost forum={forum} title={title} onClose={stopWriting} />]}>
          <div class={styles.tools}>
            <FindField label={text.find} value={search()} onInput={search.set} />
            <Show when={forum.topic}>
              <Button kind="quiet" icon="rules" data-tip={tip(text.guidelines)} aria-expanded={showsGuidelines()} onClick={() => setShowsGuidelines(!showsGuidelines())}>
                {text.guidelines}
              </Button>
            </Show>
            <IconButton icon="sort" label={text.view} aria-haspopup="menu" aria-expanded={spot() !== null} onClick={(event) => setSpot(below(event.currentTarget, true))} />
            <Show when={mayPost()}>
              <Button kind="primary" icon="plus" data-tip={tip(text.new.action)} onClick={startWriting}>
                {text.new.action}
              </Button>
            </Show>
          </div>
          <Show when={showsGuidelines()}>
            <Guidelines forum={forum} />
          </Show>
          <Filters forum={forum} filter={filter()} onChange={(change) => setFilters(id, change)} />
          <Show when={!mayPost()}>
            <p class="soft small">{whyHeld(forum.guild_id) ?? text.closed}</p>
            <Show when={unsentIn(id)}>{(unsent) => <KeptText text={unsent()} guildId={forum.guild_id} note={lost.keptHere} />}</Show>
          </Show>
          <Show when={isIndexing()}>
            <p class="soft small">{searchText.gaps.behind}</p>
          </Show>
          <h2 class="unseen">{text.posts}</h2>
          <ul class={styles.posts} data-gallery={view().gallery || undefined} aria-busy={found.phase() === "loading"}>
            <For each={found.threads()}>
              {(post) => <Post post={post} forum={forum} gallery={view().gallery} marker={mark()} matchId={matchIds()[post.id]} />}
            </For>
          </ul>
          <ListEnd found={found} icon="forum" nothing={nothing()} />
        </Show>
      </div>
      <Show when={spot()}>{(at) => <Menu label={text.view} at={at()} items={items()} onClose={() => setSpot(null)} />}</Show>
    </div>
  );
}

function Guidelines(props: { forum: Channel }): JSX.Element {
  return (
    <Show when={props.forum.topic}>
      {(topic) => (
        <section class={styles.guidelines} aria-label={text.guidelines}>
          <h2>{text.guidelines}</h2>
          <Markdown text={topic()} guildId={props.forum.guild_id} />
        </section>
      )}
    </Show>
  );
}
