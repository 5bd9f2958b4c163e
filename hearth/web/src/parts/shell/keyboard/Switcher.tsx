// The search box, or quick switcher. Until its code has loaded, `KeyBuffer` holds what the user types.
import {
  batch,
  createEffect,
  createMemo,
  createSignal,
  createUniqueId,
  For,
  Index,
  type JSX,
  on,
  onCleanup,
  onMount,
  Show,
} from "solid-js";
import { openDm } from "../../../actions/users/social.ts";
import { join } from "../../../actions/voice/voice.ts";
import { ChannelType } from "../../../core/api/types.ts";
import { filterPrefix } from "../../../core/messages/searchSyntax.ts";
import { common } from "../../../i18n/common.ts";
import { shell } from "../../../i18n/shell.ts";
import { switcher as text } from "../../../i18n/switcher.ts";
import { channels, may } from "../../../store/guilds/channels.ts";
import { guildList } from "../../../store/guilds/guilds.ts";
import { isUnread, mentionsIn } from "../../../store/notifications/reads.ts";
import { place } from "../../../store/shell/place.ts";
import { seemsConnected } from "../../../store/users/session.ts";
import { backCloses } from "../../../ui/back.ts";
import { Badge } from "../../../ui/Badge.tsx";
import offered from "../../../ui/Choices.module.css";
import { isSecondPress } from "../../../ui/clicks/repeats.ts";
import { coverPage } from "../../../ui/cover.ts";
import { narrow } from "../../../ui/media.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { channelIcon } from "../../guilds/channels/ChannelTree.tsx";
import { guildPath } from "../../guilds/Rail.tsx";
import markdown from "../../messages/markup/Markdown.module.css";
import { Face } from "../../users/Face.tsx";
import { loadSettingsIndex, type SettingsIndex } from "../settingsIndex.ts";
import { type Command, listCommands } from "./commands.ts";
import { type Destination, isClearMatch, isFavoritePlace, listPeople, listPlaces, parseQuery } from "./destinations.ts";
import { listMessages } from "./messageResults.ts";
import { channelPath, inMainWindow, openPath } from "./navigation.ts";
import { defaultResult, hasFilter, isCommand, MESSAGES_ID, rankResults, type Result } from "./results.ts";
import { createServerSearch } from "./serverSearch.ts";
import styles from "./Switcher.module.css";

const MAX_QUERY_LENGTH = 1024;

const keyOf = (result: Result | undefined) => result && (isCommand(result) ? result.id : result.prefix + result.id);

/** Enter needn't wait for the server to open a page or run an action. A mere label could hide a person such as Mark. */
const isLocalCommand = (result: Result | undefined) =>
  result !== undefined && isCommand(result) && result.id !== MESSAGES_ID && !result.isLabel;

export function Switcher(props: { onClose: () => void }): JSX.Element {
  const id = createUniqueId();
  let dialog!: HTMLDialogElement;
  let field!: HTMLInputElement;
  const [query, setQuery] = createSignal("");
  /** An index would point at another result when the server's results arrive. */
  const [selectedKey, setSelectedKey] = createSignal<string>();
  const server = createServerSearch(query);
  /** Whether Enter waits for the server. The field meanwhile collects the start of the message. */
  const [opening, setOpening] = createSignal(false);

  const current = inMainWindow() ? channels[place().channel ?? ""] : undefined;
  const hasQuery = createMemo(() => query().trim() !== "");
  const places = createMemo(listPlaces);
  const people = createMemo(() => (hasQuery() ? listPeople() : []));
  const commands = createMemo(on([hasQuery, () => guildList().length], ([isAsked]) => (isAsked ? listCommands() : [])));
  const [index, setIndex] = createSignal<SettingsIndex>();
  let indexLoaded: Promise<unknown> | undefined;
  const messages = createMemo(() => {
    const found = server.best();
    return found && !parseQuery(query()).prefix ? listMessages(found, query(), found.query === query()) : undefined;
  });
  // A message that arrives must not reorder the open list.
  const results = createMemo(
    on([places, people, commands, query, index, messages], () =>
      rankResults([...places(), ...people()], commands(), query(), current, { index: index(), messages: messages() }),
    ),
  );
  const preselected = () => defaultResult(results(), query(), current);
  const choice = createMemo(() => results().find((result) => keyOf(result) === selectedKey()) ?? preselected());
  const selected = createMemo(() => results().findIndex((result) => result === choice()));
  /** Whether no result from the server could be a better choice. */
  const isSettled = () => {
    const first = preselected();
    return first && !isCommand(first) ? isClearMatch(first, query()) : hasFilter(query());
  };

  function onInput(): void {
    if (opening()) return;
    // Without the index, the pages are still found by name.
    indexLoaded ??= loadSettingsIndex().then(setIndex, () => undefined);
    batch(() => {
      setQuery(field.value.slice(0, MAX_QUERY_LENGTH));
      setSelectedKey(undefined);
      server.schedule();
    });
  }

  async function open(destination: Result | undefined): Promise<void> {
    if (!destination || !dialog.open) return;
    if (isCommand(destination)) {
      props.onClose();
      return destination.run();
    }
    const { channel, prefix } = destination;
    let to: string;
    if (channel) to = channelPath(channel);
    else to = prefix === "*" ? guildPath(destination.id) : `/channels/@me/${await openDm([destination.id])}`;
    if (!dialog.open) return;
    const joins = prefix === "!" && parseQuery(query()).prefix === "!" && may(channel, "CONNECT");
    props.onClose();
    openPath(to, field.value);
    if (channel && joins) join(channel);
  }

  /** Open a result, by default the best one after the server has answered. */
  async function submit(destination?: Result): Promise<void> {
    if (opening()) return;
    const typed = field.value;
    setOpening(true);
    field.value = "";
    if (!destination) await Promise.all([server.flush(), indexLoaded]);
    await attempt(() => open(destination ?? preselected()));
    setOpening(false);
    field.value = `${typed} ${field.value}`.trim();
  }

  function onKeyDown(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: -1, Tab: event.shiftKey ? -1 : 1 }[event.key];
    if (step) setSelectedKey(keyOf(results().at((selected() + step) % results().length)));
    else if (event.key === "Escape") props.onClose();
    else if (event.key !== "Enter") return;
    else
      void submit(
        selectedKey() || server.phase() !== "pending" || isSettled() || isLocalCommand(choice()) ? choice() : undefined,
      );
    event.preventDefault();
  }

  coverPage(narrow);
  // `showModal` would restyle the whole page to make it inert. The field keeps the focus by itself.
  onMount(() => {
    if (document.querySelector(":modal")) return dialog.showModal();
    const opener = document.activeElement;
    dialog.showPopover();
    dialog.open = true;
    field.focus();
    onCleanup(() => opener instanceof HTMLElement && opener.focus({ preventScroll: true }));
  });
  onCleanup(() => dialog.close());
  backCloses(() => true, props.onClose);
  createEffect(
    on(selected, (row) => document.getElementById(`${id}-${row}`)?.scrollIntoView({ block: "nearest" }), { defer: true }),
  );
  return (
    <dialog
      ref={dialog}
      class={styles.switcher}
      aria-label={shell.header.search}
      onCancel={(event) => {
        event.preventDefault();
        props.onClose();
      }}
      aria-modal="true"
      popover="manual"
      onMouseDown={(event) => event.target !== field && event.preventDefault()}
      onPointerDown={(event) => event.target === dialog && !isSecondPress(event) && props.onClose()}
    >
      <label class={styles.line} data-search>
        <Icon name="search" />
        <input
          ref={field}
          role="combobox"
          aria-expanded="true"
          aria-controls={id}
          aria-activedescendant={`${id}-${selected()}`}
          aria-label={text.prompt}
          placeholder={opening() ? common.loading : text.prompt}
          dir="auto"
          autocomplete="off"
          spellcheck={false}
          enterkeyhint="go"
          autofocus
          onInput={onInput}
          onKeyDown={onKeyDown}
        />
      </label>
      <div role="listbox" id={id} aria-label={text.places} class={styles.list}>
        <Index each={results()}>
          {(result, row) => (
            <div
              role="option"
              id={`${id}-${row}`}
              aria-selected={row === selected()}
              class={offered.choice}
              data-messages={result().id === MESSAGES_ID || undefined}
              onPointerMove={() => setSelectedKey(keyOf(result()))}
              onClick={() => void submit(result())}
            >
              <Show when={isCommand(result())} fallback={<DestinationRow {...(result() as Destination)} />}>
                <CommandRow {...(result() as Command)} />
              </Show>
            </div>
          )}
        </Index>
      </div>
      <p class={styles.status} role="status">
        {server.phase() === "failed" && (seemsConnected() ? text.failed : text.offline)}
      </p>
      <p class={`${styles.hint} soft small`}>{text.hint({ filter: filterPrefix("from") })}</p>
    </dialog>
  );
}

function CommandRow(props: Command): JSX.Element {
  return (
    <>
      <Icon name={props.icon} size={20} />
      <bdi class="cut">{props.name}</bdi>
      <span class="cut grow soft small">{props.note}</span>
      <Show when={props.excerpt}>
        <p class={`cut ${styles.excerpt}`} dir="auto">
          <For each={props.excerpt}>{([piece, isMatch]) => (isMatch ? <mark class={markdown.hit}>{piece}</mark> : piece)}</For>
        </p>
      </Show>
    </>
  );
}

function DestinationRow(props: Destination): JSX.Element {
  const isGroup = () => props.channel?.type === ChannelType.GROUP_DM;
  const icon = () => (props.channel ? channelIcon(props.channel) : "home");
  return (
    <>
      <Show
        when={props.prefix === "@" && !isGroup() && props.id}
        keyed
        fallback={<Icon name={isGroup() ? "people" : icon()} size={20} />}
      >
        {(userId) => <Face id={userId} size={20} />}
      </Show>
      <bdi class="cut" data-new={(props.channel && isUnread(props.channel)) || undefined}>
        {props.name}
      </bdi>
      <Show when={isFavoritePlace(props)}>
        <Icon name={props.channel?.guild_id ? "star" : "pin"} size={14} />
      </Show>
      <Badge count={props.channel ? mentionsIn(props.channel) : 0} />
      <span class="cut grow soft small">{props.note}</span>
    </>
  );
}
