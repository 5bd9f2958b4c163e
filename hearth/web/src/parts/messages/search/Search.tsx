// The search panel: matching titles, then messages by channel, one page at a time.
import { createEffect, createMemo, createSignal, For, type JSX, Match, on, onCleanup, Show, Switch } from "solid-js";
import { find, pauseOnDevice } from "../../../actions/messages/search.ts";
import { asksAnything, marker, MOST, PAGE, type Sort } from "../../../core/messages/search.ts";
import { type Channel, type Message } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { search as words } from "../../../i18n/search.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { isOnDevice, search, searchIn, setSearch } from "../../../store/messages/search.ts";
import { Button } from "../../../ui/Button.tsx";
import { Choice } from "../../../ui/Field.tsx";
import { MessageCard, Nothing, Panel } from "../../shell/Panel.tsx";
import panel from "../../shell/Panel.module.css";
import { kindsFor } from "./choices.ts";
import { FilterChips } from "./FilterChips.tsx";
import { Gaps } from "./Gaps.tsx";
import { closedDm, isReadable, openMessage, placeOf } from "./places.ts";
import { SearchBox, type SearchField } from "./SearchBox.tsx";
import { Titles } from "./Titles.tsx";
import styles from "./Search.module.css";
import { keepSearchInHistory } from "./history.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";
import { Coverage } from "./Coverage.tsx";

const SORTS: [Sort, string][] = [["newest", words.sort.newest], ["oldest", words.sort.oldest], ["relevance", words.sort.relevance]];

export default function Search(props: { channel?: Channel }): JSX.Element {
  const scope = createMemo(() => props.channel?.guild_id ?? props.channel?.id ?? null);
  const follow = () => {
    // A search of everything stays while the user visits its results.
    if (search.scope !== scope() && !(search.everywhere && search.phase !== "idle")) searchIn(scope());
    setSearch({ scope: scope(), everywhere: search.everywhere || !scope() });
  };
  // Words that are typed in an encrypted conversation must not go to the server because of an earlier search.
  if (search.everywhere && isEncrypted(scope() ?? "")) searchIn(scope());
  follow();
  onCleanup(pauseOnDevice);
  keepSearchInHistory();
  createEffect(on(scope, follow, { defer: true }));
  const within = () => (search.everywhere ? undefined : props.channel);
  const scopes = (): [string, string][] => [["here", props.channel?.guild_id ? words.scope.guild : words.scope.dm], ["all", words.scope.all]];
  let field: SearchField | undefined;
  const widen = (everywhere: boolean) => {
    // The server would get the words that were meant for this device.
    if (isOnDevice()) field?.clear();
    setSearch({ everywhere });
    field?.submit(search.filters.filter(({ kind, value }) => everywhere || kind !== "in" || channels[value]?.guild_id === scope()));
  };
  // Index of the result that Tab reaches.
  const [at, setAt] = createSignal(0);
  createEffect(on(() => search.messages, () => setAt(0)));
  let aside: HTMLDivElement | undefined;
  let list: HTMLDivElement | undefined;
  onCleanup(() => {
    // The button in the header is visible one step later.
    if (aside?.contains(document.activeElement)) queueMicrotask(() => document.querySelector<HTMLElement>("[data-find]")?.focus());
  });
  const groups = createMemo<[string, Message[]][]>(() => {
    const by = new Map<string, Message[]>();
    for (const message of search.messages.filter((one) => isReadable(one.channel_id))) {
      const group = by.get(message.channel_id);
      if (group) group.push(message);
      else by.set(message.channel_id, [message]);
    }
    return [...by];
  });
  const hasLostAccess = createMemo(
    () => ![...search.messages.map((one) => one.channel_id), ...(search.titles ?? [])].every(isReadable),
  );
  const repeatIf = (isOutdated: boolean | undefined) => isOutdated && void find({ page: search.page }, { quiet: true });
  createEffect(on(hasLostAccess, repeatIf));
  createEffect(on(() => search.isStale, repeatIf));
  const order = createMemo(() => groups().flatMap(([, messages]) => messages.map((one) => one.id)));
  const mark = createMemo(() => (search.phase === "there" && search.text.trim() ? marker(search.text) : undefined));
  const cards = () => [...(list?.querySelectorAll<HTMLElement>("[data-result]") ?? [])];
  const go = (index: number) => cards()[index]?.focus();
  const keys = (event: KeyboardEvent) => {
    const index = cards().indexOf(event.target as HTMLElement);
    const to = ({ ArrowDown: index + 1, ArrowUp: index - 1, Home: 0, End: cards().length - 1 } as Record<string, number>)[event.key];
    if (index < 0 || to === undefined) return;
    if (to === -1) aside?.querySelector<HTMLElement>("input")?.focus();
    else go(to);
    event.preventDefault();
  };
  const pages = () => search.scan ? 1 : Math.max(Math.ceil(search.total / PAGE), search.page + 1);
  const hasTitles = () => Boolean(search.titles?.length);
  const turn = (page: number) =>
    void find({ page }).then(() => {
      // The person may have turned to another page meanwhile.
      if (search.page !== page || search.phase !== "there") return;
      list?.scrollTo(0, 0);
      go(0);
    });
  const told = () => {
    if (search.phase === "looking" || search.scan === "running") return words.searching;
    if (search.phase !== "there") return "";
    if (search.total === 0) return search.titles?.length ? words.foundTitles({ count: search.titles.length }) : words.none;
    return search.total >= MOST ? words.foundOver({ count: MOST }) : words.found({ count: search.total });
  };

  return (
    <div ref={aside} class={styles.frame}>
      <Panel title={words.title} head={<SearchBox channel={within()} ref={(box) => (field = box)} onDown={() => go(at() && at() + cards().length - order().length)} />}>
        <Show when={props.channel}>
          <div class={`${styles.bar} ${styles.scope}`}>
            <Choice
              plain
              label={words.scope.label}
              value={search.everywhere ? "all" : "here"}
              options={scopes()}
              onChange={(value) => widen(value === "all")}
            />
          </div>
        </Show>
        <FilterChips kinds={kindsFor(within())} onPick={(kind) => field?.begin(kind)} />
        <div class={styles.bar} hidden={!asksAnything(search.text, search.filters)}>
          <Show when={!isOnDevice()}>
            <Choice plain label={words.sort.label} value={search.sort} options={SORTS} onChange={(sort) => void find({ sort })} />
          </Show>
          <p class="soft small" role="status">
            {told()}
          </p>
        </div>
        <div ref={list} class={panel.list} data-busy={search.phase === "looking" || undefined} onKeyDown={keys}>
          <Gaps />
          <Switch>
            <Match when={search.phase === "idle"}>
              <Nothing icon="search">{words.intro}</Nothing>
            </Match>
            <Match when={search.phase === "indexing"}>
              <Nothing icon="clock">{search.indexed ? words.indexed({ count: search.indexed }) : words.indexing}</Nothing>
            </Match>
            <Match when={search.phase === "failed"}>
              <Nothing icon="warning">{search.fault}</Nothing>
              <div class={styles.again}>
                <Button onClick={() => void find({ page: search.page })}>{common.tryAgain}</Button>
              </div>
            </Match>
            <Match when={search.phase === "there" && !search.messages.length && !hasTitles() && !search.everywhere && search.elsewhere !== false}>
              <Nothing icon="search">{search.elsewhere ? words.elsewhere : words.noResultsHere}</Nothing>
              <div class={styles.again}>
                <Button kind="primary" onClick={() => widen(true)}>{words.searchEverywhere}</Button>
              </div>
            </Match>
            <Match when={search.phase === "there" && !search.messages.length && !hasTitles() && (search.scan ?? "complete") === "complete"}>
              <Nothing icon="search">{words.noResults}</Nothing>
            </Match>
            <Match when={search.messages.length || hasTitles()}>
              <Show when={hasTitles()}>
                <Titles marker={mark()} />
              </Show>
              <For each={groups()}>
                {([channelId, messages]) => (
                  <section class={styles.group} aria-label={placeOf(channelId)}>
                    <h3 class="cut">{placeOf(channelId)}</h3>
                    <For each={messages}>
                      {(message) => (
                        <MessageCard
                          message={message}
                          marker={mark()}
                          inClosedDm={Boolean(closedDm(channelId))}
                          data-result
                          class={styles.card}
                          tabindex={order()[at()] === message.id ? 0 : -1}
                          onFocus={() => setAt(order().indexOf(message.id))}
                          onKeyDown={(event) => {
                            if (event.key !== "Enter" || event.target !== event.currentTarget) return;
                            event.preventDefault();
                            openMessage(message);
                          }}
                          onClick={(event) => {
                            if (!(event.target as Element).closest("a, button, video, audio") && !getSelection()?.toString()) openMessage(message);
                          }}
                        >
                          <Button tabindex="-1" class={styles.jump} onClick={() => openMessage(message)}>
                            {words.jump}
                          </Button>
                        </MessageCard>
                      )}
                    </For>
                  </section>
                )}
              </For>
            </Match>
          </Switch>
          <Coverage />
          <Show when={pages() > 1}>
            <nav class={styles.pages} aria-label={words.pages}>
              <Button data-repeats disabled={search.page === 0} onClick={() => turn(search.page - 1)}>
                {words.back}
              </Button>
              <span class="soft small">
                {words.page({ at: search.page + 1, count: pages() })}
              </span>
              <Button data-repeats disabled={!search.cursors?.[search.page]} onClick={() => turn(search.page + 1)}>
                {words.next}
              </Button>
            </nav>
          </Show>
        </div>
      </Panel>
    </div>
  );
}
