// The search field: words, and filters as pieces that can be removed.
import { createEffect, createMemo, createSignal, createUniqueId, For, type JSX, on, onCleanup, onMount, Show } from "solid-js";
import { find } from "../../../actions/messages/search.ts";
import { type Filter, type Kind, withFilter } from "../../../core/messages/search.ts";
import { begunFilter, filterPrefix } from "../../../core/messages/searchSyntax.ts";
import type { Channel } from "../../../core/api/types.ts";
import { search as words } from "../../../i18n/search.ts";
import { searchLabel } from "../../../i18n/shell.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { search, setSearch } from "../../../store/messages/search.ts";
import offered from "../../../ui/Choices.module.css";
import { Icon } from "../../../ui/Icon.tsx";
import { touch } from "../../../ui/media.ts";
import { say } from "../../../ui/toast.tsx";
import { Face } from "../../users/Face.tsx";
import { type Choice, choicesFor, lookUpNames, readSearch, wordsOf } from "./choices.ts";
import { early, takeEarly } from "./EarlySearch.tsx";
import styles from "./Search.module.css";
import { createSuggestedUsers } from "./suggestedUsers.ts";
import { keepInEntry } from "../../../ui/history/entries.ts";
import { backClosesSuggestions } from "../../../ui/back.ts";

export interface SearchField {
  /** Start a filter, and suggest its values. */
  begin(kind: Kind): void;
  /** Search for the typed text with these filters. */
  submit(filters: Filter[]): void;
  clear(): void;
}

/** Without a channel, it searches everywhere. `onDown` moves the focus to the results. */
export function SearchBox(props: { channel?: Channel; ref: (field: SearchField) => void; onDown: () => void }): JSX.Element {
  const id = createUniqueId();
  const [text, setText] = createSignal(early().text || search.text);
  const [open, setOpen] = createSignal(false);
  /** Index of the suggestion that the arrow keys reached. */
  const [picked, setPicked] = createSignal<number>();
  let input!: HTMLInputElement;
  const guildId = () => props.channel?.guild_id;
  const suggested = createSuggestedUsers(
    () => (open() ? text() : ""),
    () => props.channel,
  );
  const choices = createMemo<Choice[]>(() => (open() ? choicesFor(text(), props.channel, suggested.found()) : []));
  // Enter takes the first suggestion only for a filter that is being typed, and only if no better one can be missing.
  const chosen = () => picked() ?? (begunFilter(text()) && suggested.found()?.isComplete !== false ? 0 : -1);

  /** Counts edits and searches, so that a lookup that arrives after the next one does nothing. */
  let turn = 0;
  onCleanup(() => (turn += 1));
  const afterLookup = <T,>(lookup: Promise<T> | undefined, then: (found?: T) => void) => {
    turn += 1;
    const started = turn;
    if (lookup) void lookup.then((found) => started === turn && then(found));
    else then();
  };

  let isReturn = false;
  keepInEntry("search.typed", text, (saved) => {
    isReturn = true;
    setText(saved);
  });

  onMount(() => {
    // A keyboard would cover the results that the user came back for.
    if (isReturn) return;
    input.focus();
    input.select();
  });
  // Text from the search box, or that was typed while the panel loaded, goes on. An old search is replaced.
  createEffect(
    on(early, ({ text: typed, entered, everywhere }) => {
      if (!typed) return;
      takeEarly();
      if (everywhere) setSearch({ everywhere });
      write(typed);
      input.setSelectionRange(typed.length, typed.length);
      if (!entered) return;
      // A filter without a value shows its suggestions instead.
      if (begunFilter(typed)?.typed === "") return void find({ text: "", filters: [] });
      run([]);
    }),
  );

  const write = (next: string) => {
    turn += 1;
    setText(next);
    // Suggestions for an empty field would cover the chips, which offer the same.
    setOpen(next !== "");
    setPicked(undefined);
  };
  const run = (filters = search.filters, typed = text(), onQuestion?: () => void) =>
    afterLookup(lookUpNames(typed, props.channel), (names) => {
      const read = readSearch(typed, filters, props.channel, names);
      if ("question" in read) {
        onQuestion?.();
        return say(read.question, true);
      }
      setOpen(false);
      setText(read.text);
      void find(read);
      // The on-screen keyboard would cover the results.
      if (touch() && (read.text || read.filters.length)) input.blur();
    });
  const take = (choice: Choice) => {
    const { filter } = choice;
    input.focus();
    if (!filter) return write(text().replace(/\S*$/, filterPrefix(choice.kind)));
    run(withFilter(search.filters, filter), text().slice(0, begunFilter(text())?.from));
  };
  /** Return the text without a filter that was started and left empty. */
  const settled = () => (begunFilter(text())?.typed === "" ? text().slice(0, begunFilter(text())?.from) : text());
  backClosesSuggestions(() => choices().length, () => {
    setOpen(false);
    setText(settled());
  });
  const clear = () => {
    setText("");
    run([]);
    input.focus();
  };
  props.ref({
    clear,
    begin(kind) {
      input.focus();
      write(`${settled().trimEnd()} ${filterPrefix(kind)}`.trimStart());
    },
    submit(filters) {
      // Results must follow the new scope, even if the typed text is questioned.
      run(filters, settled(), () => void find({ filters }));
    },
  });
  const drop = (at: number) => {
    run(search.filters.filter((_, i) => i !== at), settled());
    setOpen(false);
    input.focus();
  };
  const accept = () => {
    const choice = choices()[chosen()];
    if (choice) take(choice);
    else run();
  };
  const keys = (event: KeyboardEvent) => {
    const list = choices();
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step && list.length) setPicked((Math.max(chosen(), step < 0 ? 0 : -1) + step + list.length) % list.length);
    else if (event.key === "ArrowDown") {
      if (search.messages.length || search.titles?.length) props.onDown();
      else setOpen(true);
    } else if (event.key === "Enter" || (event.key === "Tab" && !event.shiftKey && list[chosen()] && begunFilter(text()))) {
      // The best match may not have arrived yet. A choice that was made with the arrow keys stands.
      afterLookup(picked() === undefined ? suggested.flush() : undefined, accept);
    } else if (event.key === "Escape" && list.length) setOpen(false);
    else if (event.key === "Backspace" && input.selectionEnd === 0 && search.filters.length) drop(search.filters.length - 1);
    else return;
    event.preventDefault();
    event.stopPropagation();
  };

  return (
    <form role="search" class={styles.search} data-search onSubmit={(event) => event.preventDefault()}>
      {/* A click beside the text goes to the text. */}
      <div class={styles.box} onClick={(event) => event.target === event.currentTarget && input.focus()}>
        <Icon name="search" size={18} />
        <For each={search.filters}>
          {(filter, at) => (
            <button type="button" class={styles.filter} aria-label={words.remove({ filter: wordsOf(filter, guildId()) })} onClick={() => drop(at())}>
              <span class="cut">{wordsOf(filter, guildId())}</span>
              <Icon name="close" size={12} />
            </button>
          )}
        </For>
        <input
          ref={input}
          role="combobox"
          dir="auto"
          aria-label={searchLabel}
          aria-expanded={choices().length > 0}
          aria-controls={choices().length ? id : undefined}
          aria-activedescendant={choices()[chosen()] ? `${id}-${chosen()}` : undefined}
          aria-autocomplete="list"
          placeholder={search.filters.length ? "" : guildId() ? words.placeholder({ name: guilds[guildId() as string]?.name ?? "" }) : props.channel ? words.here : words.everywhere}
          autocomplete="off"
          spellcheck={false}
          enterkeyhint="search"
          maxlength="1024"
          value={text()}
          onInput={(event) => write(event.currentTarget.value)}
          onKeyDown={keys}
          onPointerDown={() => setOpen(text() !== "")}
          onBlur={() => setOpen(false)}
        />
        <Show when={text() || search.filters.length}>
          <button type="button" class={styles.clear} aria-label={words.clear} onClick={clear}>
            <Icon name="close" size={16} />
          </button>
        </Show>
      </div>
      <Show when={choices().length}>
        <div role="listbox" id={id} aria-label={words.filters} class={`${offered.choices} ${styles.below}`}>
          <For each={choices()}>
            {(choice, at) => (
              <div
                role="option"
                id={`${id}-${at()}`}
                aria-selected={at() === chosen()}
                class={offered.choice}
                // A finger that scrolls the list must not choose.
                onMouseDown={(event) => event.preventDefault()}
                onClick={() => take(choice)}
              >
                <Show when={choice.userId}>{(user) => <Face id={user()} guildId={guildId()} size={24} />}</Show>
                <b class="cut">{choice.label}</b>
                <span class="soft small cut grow">{choice.note}</span>
              </div>
            )}
          </For>
        </div>
      </Show>
    </form>
  );
}
