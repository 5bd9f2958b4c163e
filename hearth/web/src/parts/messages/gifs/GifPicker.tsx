// The GIF tab: favorites, recent and shared GIFs, and the provider's search if the server has one.
import { createEffect, createMemo, createSignal, For, type JSX, Match, on, Show, Switch } from "solid-js";
import { clearRecent, loadLibrary, syncLibrary } from "../../../actions/messages/gifs/library.ts";
import { sharedGifs } from "../../../actions/messages/gifs/search.ts";
import type { Gif } from "../../../core/messages/gifs/gif.ts";
import { uniqueGifs } from "../../../core/messages/gifs/collect.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import type { Channel } from "../../../core/api/types.ts";
import { fold } from "../../../core/text/words.ts";
import { gifPicker as text } from "../../../i18n/gifPicker.ts";
import { library } from "../../../store/messages/gifs/library.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { PickerSearch } from "../pickers/PickerSearch.tsx";
import { GifGrid } from "./GifGrid.tsx";
import styles from "./GifPicker.module.css";
import { createProviderSearch } from "./providerSearch.ts";
import { isAgeRestricted } from "../../../store/guilds/channels.ts";
import { allowedProvider, directProvider } from "../../../store/messages/gifs/consent.ts";
import { isProviderGif } from "../../../core/messages/gifs/providerLinks.ts";
import { ProviderConsent } from "./ProviderConsent.tsx";
import { SearchOff } from "./SearchOff.tsx";

const SECTIONS = ["favorites", "recent", "trending", "shared"] as const;
type Section = (typeof SECTIONS)[number];

const PRELOAD_PX = 400;

interface Props {
  channel: Channel;
  onChoose: (gif: Gif) => void;
  onUpload?: () => void;
}

const provider = () => directProvider()?.name ?? library.provider ?? "";
const canSearch = () => Boolean(directProvider() ? allowedProvider() : library.provider);

function defaultSection(): Section {
  if (library.favorites.length) return "favorites";
  if (provider()) return "trending";
  return library.recent.length ? "recent" : "shared";
}

function matches(gif: Gif, query: string): boolean {
  const name = fold(`${gif.title} ${gif.url?.split("/").at(-1) ?? ""}`);
  return query.split(/\s+/).every((word) => name.includes(fold(word)));
}

export function GifPicker(props: Props): JSX.Element {
  const [typed, setTyped] = createSignal("");
  const query = createMemo(() => typed().trim());
  const [section, setSection] = createSignal<Section | undefined>(library.favorites.length ? "favorites" : undefined);
  const [shared, setShared] = createSignal<Gif[]>();
  const [libraryError, setLibraryError] = createSignal("");
  let input!: HTMLInputElement;
  let list!: HTMLDivElement;

  const wantsProvider = () => query() !== "" || section() === "trending";
  const usesProvider = () => canSearch() && wantsProvider();
  const usesShared = createMemo(() => (query() ? !canSearch() : section() === "shared"));
  const search = createProviderSearch(() => (usesProvider() ? query() : undefined));
  const loading = () => !section() || search.loading() || (usesShared() && !shared());
  const error = () => libraryError() || search.error();

  const isAllowed = (gif: Gif) => !gif.age_restricted || isAgeRestricted(props.channel);
  const gifs = createMemo(() => {
    if (usesProvider()) return search.gifs();
    const lists = { favorites: library.favorites.filter(isAllowed), recent: library.recent.filter(isAllowed), shared: shared() ?? [], trending: [] };
    if (!query()) return [...lists[section() ?? "favorites"]];
    return uniqueGifs([...lists.favorites, ...lists.recent, ...lists.shared].filter((gif) => matches(gif, query())));
  });

  const showsProvider = () => wantsProvider() || gifs().some((gif) => isProviderGif(directProvider(), gif.src));

  const lacksSearch = () => !provider() && !gifs().length && !loading() && !error();

  async function refresh(): Promise<void> {
    setLibraryError("");
    await loadLibrary().catch((failure) => setLibraryError(reasonOf(failure)));
    setSection(section() ?? defaultSection());
  }

  function loadMoreNearEnd(): void {
    if (!error() && list.scrollHeight - list.scrollTop - list.clientHeight < PRELOAD_PX) search.loadMore();
  }

  void refresh();
  createEffect(syncLibrary);
  createEffect(on(usesShared, (needed) => needed && !shared() && void sharedGifs(props.channel).then(setShared)));
  createEffect(on([query, section], () => list.scrollTo(0, 0)));
  createEffect(on(search.loading, loadMoreNearEnd));

  return (
    <>
      <PickerSearch
        ref={input}
        label={provider() ? text.searchProvider({ provider: provider() }) : text.search}
        onInput={setTyped}
        list={() => list}
      >
        <Show when={props.onUpload}>
          <IconButton icon="plus" label={text.upload} onClick={() => props.onUpload?.()} />
        </Show>
      </PickerSearch>
      <Show when={!query()}>
        <div class={styles.sections}>
          <For each={SECTIONS.filter((name) => name !== "trending" || provider())}>
            {(name) => (
              <button type="button" aria-pressed={section() === name} onClick={() => setSection(name)}>
                {text.sections[name]}
              </button>
            )}
          </For>
        </div>
      </Show>
      <div ref={list} class={styles.list} onScroll={loadMoreNearEnd}>
        <Show when={showsProvider()}>
          <ProviderConsent onAllow={() => input.focus()} />
        </Show>
        <Show when={lacksSearch()}>
          <SearchOff />
        </Show>
        <GifGrid gifs={gifs()} onChoose={props.onChoose} onLeaveTop={() => input.focus()} />
        <div class={styles.status} role="status">
          <Switch>
            <Match when={error()}>
              <p>{error()}</p>
              <Button onClick={() => (libraryError() ? refresh() : search.loadMore())}>{text.retry}</Button>
            </Match>
            <Match when={loading()}>{text.loading}</Match>
            <Match when={wantsProvider() && directProvider() && !canSearch()}>{null}</Match>
            <Match when={!gifs().length}>{query() ? text.noResults : text.empty[section() ?? "shared"]}</Match>
            <Match when={!query() && section() === "recent"}>
              <Button kind="quiet" onClick={() => attempt(clearRecent)}>
                {text.clearRecent}
              </Button>
            </Match>
          </Switch>
        </div>
      </div>
      <Show when={showsProvider() && !lacksSearch()}>
        <p class={styles.footer}>
          {provider() ? text.poweredBy({ provider: provider() }) : text.localOnly}
        </p>
      </Show>
    </>
  );
}
