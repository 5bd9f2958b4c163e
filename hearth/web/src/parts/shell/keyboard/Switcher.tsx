// The quick switcher. Until its code has loaded, `KeyBuffer` holds what the user types.
import {
  batch,
  createEffect,
  createMemo,
  createSignal,
  createUniqueId,
  Index,
  type JSX,
  on,
  onCleanup,
  onMount,
  Show,
} from "solid-js";
import { loadActiveThreads, loadArchivedThreads, loadMembersNamed } from "../../../actions/shell/switcher.ts";
import { openDm } from "../../../actions/users/social.ts";
import { join } from "../../../actions/voice/voice.ts";
import { ChannelType } from "../../../core/api/types.ts";
import { common } from "../../../i18n/common.ts";
import { switcher as text } from "../../../i18n/switcher.ts";
import { channels, may } from "../../../store/guilds/channels.ts";
import { isUnread, mentionsIn } from "../../../store/notifications/reads.ts";
import { place } from "../../../store/shell/place.ts";
import { backCloses } from "../../../ui/back.ts";
import { Badge } from "../../../ui/Badge.tsx";
import offered from "../../../ui/Choices.module.css";
import { coverPage } from "../../../ui/cover.ts";
import { narrow } from "../../../ui/media.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { channelIcon } from "../../guilds/channels/ChannelTree.tsx";
import { guildPath } from "../../guilds/Rail.tsx";
import { Face } from "../../users/Face.tsx";
import { type Destination, isClearMatch, listPeople, listPlaces, parseQuery, rankDestinations } from "./destinations.ts";
import { channelPath, inMainWindow, openPath } from "./navigation.ts";
import styles from "./Switcher.module.css";

const SEARCH_DELAY_MS = 300;
const MIN_ARCHIVE_QUERY_LENGTH = 2;
const MAX_QUERY_LENGTH = 100;

const keyOf = (destination: Destination | undefined) => destination && destination.prefix + destination.id;

export function Switcher(props: { onClose: () => void }): JSX.Element {
  const id = createUniqueId();
  let dialog!: HTMLDialogElement;
  let field!: HTMLInputElement;
  const [query, setQuery] = createSignal("");
  /** An index would point at another result when the server's results arrive. */
  const [selectedKey, setSelectedKey] = createSignal<string>();
  const [search, setSearch] = createSignal<"pending" | "done" | "failed">("done");
  /** Whether Enter waits for the server. The field meanwhile collects the start of the message. */
  const [opening, setOpening] = createSignal(false);

  const current = inMainWindow() ? channels[place().channel ?? ""] : undefined;
  const hasQuery = createMemo(() => query().trim() !== "");
  const places = createMemo(listPlaces);
  const people = createMemo(() => (hasQuery() ? listPeople() : []));
  // A message that arrives must not reorder the open list.
  const results = createMemo(on([places, people, query], () => rankDestinations([...places(), ...people()], query(), current)));
  const selected = createMemo(() =>
    Math.max(
      0,
      results().findIndex((result) => keyOf(result) === selectedKey()),
    ),
  );

  let timer: ReturnType<typeof setTimeout> | undefined;
  async function searchServer(): Promise<void> {
    clearTimeout(timer);
    const asked = query();
    const { prefix, name } = parseQuery(asked);
    const loadThreads = async () => {
      await loadActiveThreads();
      if (name.length >= MIN_ARCHIVE_QUERY_LENGTH && !isClearMatch(results()[0], asked)) await loadArchivedThreads(name);
    };
    const loads: Promise<void>[] = [];
    if (name && (!prefix || prefix === "@")) loads.push(loadMembersNamed(name));
    if (name && (!prefix || prefix === "#")) loads.push(loadThreads());
    const outcomes = await Promise.allSettled(loads);
    if (asked === query()) setSearch(outcomes.some(({ status }) => status === "rejected") ? "failed" : "done");
  }

  function onInput(): void {
    if (opening()) return;
    batch(() => {
      setQuery(field.value.slice(0, MAX_QUERY_LENGTH));
      setSelectedKey(undefined);
      setSearch("pending");
    });
    clearTimeout(timer);
    timer = setTimeout(() => void searchServer(), SEARCH_DELAY_MS);
  }

  async function open(destination: Destination | undefined): Promise<void> {
    if (!destination || !dialog.open) return;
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
  async function submit(destination?: Destination): Promise<void> {
    if (opening()) return;
    const typed = field.value;
    setOpening(true);
    field.value = "";
    if (!destination) await searchServer();
    await attempt(() => open(destination ?? results()[0]));
    setOpening(false);
    field.value = `${typed} ${field.value}`.trim();
  }

  function onKeyDown(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: -1, Tab: event.shiftKey ? -1 : 1 }[event.key];
    const choice = results()[selected()];
    if (step) setSelectedKey(keyOf(results().at((selected() + step) % results().length)));
    else if (event.key === "Escape") props.onClose();
    else if (event.key !== "Enter") return;
    else void submit(selectedKey() || search() !== "pending" || isClearMatch(choice, query()) ? choice : undefined);
    event.preventDefault();
  }

  const status = () => {
    if (search() === "failed") return text.failed;
    if (results().length) return "";
    return search() === "pending" ? common.loading : text.nothing;
  };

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
  onCleanup(() => {
    clearTimeout(timer);
    dialog.close();
  });
  backCloses(() => true, props.onClose);
  createEffect(
    on(selected, (index) => document.getElementById(`${id}-${index}`)?.scrollIntoView({ block: "nearest" }), { defer: true }),
  );
  return (
    <dialog
      ref={dialog}
      class={styles.switcher}
      aria-label={text.label}
      onCancel={(event) => {
        event.preventDefault();
        props.onClose();
      }}
      aria-modal="true"
      popover="manual"
      onMouseDown={(event) => event.target !== field && event.preventDefault()}
      onPointerDown={(event) => event.target === dialog && props.onClose()}
    >
      <label class={styles.line}>
        <Icon name="search" />
        <input
          ref={field}
          role="combobox"
          aria-expanded={results().length > 0}
          aria-controls={id}
          aria-activedescendant={results().length ? `${id}-${selected()}` : undefined}
          aria-label={text.field}
          placeholder={opening() ? common.loading : text.field}
          autocomplete="off"
          spellcheck={false}
          enterkeyhint="go"
          autofocus
          onInput={onInput}
          onKeyDown={onKeyDown}
        />
      </label>
      <div role="listbox" id={id} aria-label={text.places} class={styles.list} hidden={!results().length}>
        <Index each={results()}>
          {(result, index) => (
            <div
              role="option"
              id={`${id}-${index}`}
              aria-selected={index === selected()}
              class={offered.choice}
              onPointerMove={() => setSelectedKey(keyOf(result()))}
              onClick={() => void submit(result())}
            >
              <Result {...result()} />
            </div>
          )}
        </Index>
      </div>
      <p class={styles.status} role="status">
        {status()}
      </p>
      <p class={`${styles.hint} soft small`}>{text.prefixes}</p>
    </dialog>
  );
}

function Result(props: Destination): JSX.Element {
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
      <Badge count={props.channel ? mentionsIn(props.channel) : 0} />
      <span class="cut grow soft small">{props.note}</span>
    </>
  );
}
