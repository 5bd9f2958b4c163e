// A select of any kind: a button with the chosen values, and the list that it opens.
import { createEffect, createMemo, createSignal, createUniqueId, For, type JSX, on, onCleanup, onMount, Show } from "solid-js";
import { findMembers } from "../../../actions/guilds/members.ts";
import { meetMembers } from "../../../actions/messages/messages.ts";
import type { Select } from "../../../core/bots/components.ts";
import type { Id } from "../../../core/api/types.ts";
import { components } from "../../../i18n/components.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { guilds, members } from "../../../store/guilds/guilds.ts";
import { backCloses } from "../../../ui/back.ts";
import { boxOf } from "../../../ui/beside.ts";
import { putBeside } from "../../../ui/placement.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { touch } from "../../../ui/media.ts";
import { offered, offerOf, offersPeople } from "./offers.tsx";
import styles from "./SelectBox.module.css";
import { Spinner } from "./Signs.tsx";

const words = components.select;
const PLACEHOLDERS = { 3: words.option, 5: words.person, 6: words.role, 7: words.mentionable, 8: words.channel };

/** Maximum rows of the list. */
const MOST_ROWS = 100;
/** A bot's own options get a search field if there are more than this. */
const FEW = 8;
/** Pause after a key before the server is asked for more members of a large community. */
const ASK_MS = 200;

interface Choosing {
  select: Select;
  channelId: Id;
  values: string[];
  /** The list reports no choice with fewer values. */
  least: number;
  onChoose: (values: string[]) => void;
}

/** Return the sentence that says how many values to choose. */
export function rangeWords(least: number, most: number): string {
  return least === most ? words.exactly({ most }) : least > 1 ? words.between({ least, most }) : words.upTo({ most });
}

/** `labelId` and `noteId` are the elements that name and describe the select in a form. */
export function SelectBox(props: Choosing & { busy?: boolean; labelId?: string; noteId?: string; invalid?: boolean }): JSX.Element {
  const id = createUniqueId();
  const [open, setOpen] = createSignal(false);
  const placeholder = () => props.select.placeholder ?? PLACEHOLDERS[props.select.type];
  const idle = () => !props.select.disabled && !props.busy;
  createEffect(() => idle() || setOpen(false));
  onMount(() => offersPeople(props.select) && meetMembers(channels[props.channelId]?.guild_id, props.values));
  let button!: HTMLButtonElement;
  const arrow = (event: KeyboardEvent) => {
    // In the timeline, these keys move between messages.
    if (!props.labelId || event.key !== "ArrowDown") return;
    event.preventDefault();
    setOpen(idle());
  };
  return (
    <div class={styles.select}>
      <button
        ref={button}
        type="button"
        role="combobox"
        class={styles.box}
        aria-label={props.labelId ? undefined : placeholder()}
        aria-labelledby={props.labelId}
        aria-describedby={props.noteId}
        aria-controls={open() ? id : undefined}
        aria-expanded={open()}
        aria-disabled={props.select.disabled}
        aria-invalid={props.invalid}
        aria-busy={props.busy}
        onClick={() => setOpen(idle() && !open())}
        onKeyDown={arrow}
      >
        <span class={styles.values}>
          <For each={props.values} fallback={<span class="cut soft">{placeholder()}</span>}>
            {(value) => {
              const offer = createMemo(() => offerOf(props.select, channels[props.channelId], value));
              return (
                <span class={styles.value} data-chip={(props.select.max_values ?? 1) > 1}>
                  {offer().sign()}
                  <span class="cut">{offer().name}</span>
                </span>
              );
            }}
          </For>
        </span>
        <Show when={props.busy} fallback={<Icon name="chevron" size={18} />}>
          <Spinner />
        </Show>
      </button>
      <Show when={open()}>
        <List {...props} id={id} name={placeholder()} button={button} onClose={() => setOpen(false)} />
      </Show>
    </div>
  );
}

/** One value is reported at once. Several are reported when the list closes, unless Escape closes it. */
function List(props: Choosing & { id: string; name: string; button: HTMLElement; onClose: () => void }): JSX.Element {
  const { button, id } = props;
  const place = () => channels[props.channelId];
  const most = () => props.select.max_values ?? 1;
  const searches = props.select.type !== 3 || (props.select.options?.length ?? 0) > FEW;
  const [query, setQuery] = createSignal("");
  const [picked, setPicked] = createSignal([...props.values]);
  const all = createMemo(() => offered(props.select, place(), query()));
  // Chosen values stay within reach, also if the search or the limit of rows would hide them.
  const rows = createMemo(() => {
    const first = all().slice(0, MOST_ROWS);
    return query() ? first : [...props.values.filter((one) => !first.includes(one)), ...first];
  });
  const [at, setAt] = createSignal(Math.max(0, rows().indexOf(props.values[0] ?? "")));
  const active = () => (at() < rows().length ? `${id}-${at()}` : undefined);
  const full = () => most() > 1 && picked().length >= most();
  const enough = () => picked().length >= props.least;
  let popup!: HTMLDivElement;
  let list!: HTMLDivElement;
  let search: HTMLInputElement | undefined;

  const close = (values?: string[]) => {
    const { onChoose, onClose } = props;
    if (popup.contains(document.activeElement)) button.focus({ preventScroll: true });
    onClose();
    if (values) onChoose(values);
  };
  const leave = () => {
    const changed = picked().length !== props.values.length || picked().some((one) => !props.values.includes(one));
    close(changed && enough() ? picked() : undefined);
  };
  const pick = (value: string | undefined) => {
    if (value === undefined) return;
    const had = picked().includes(value);
    if (most() === 1) close(had && props.least === 0 ? [] : [value]);
    else if (had) setPicked(picked().filter((one) => one !== value));
    else if (!full()) setPicked([...picked(), value]);
  };
  const keys = (event: KeyboardEvent) => {
    event.stopPropagation();
    const onDone = (event.target as Element).matches("button");
    const typing = event.target === search;
    const count = Math.max(1, rows().length);
    const to: Record<string, number> = { ArrowDown: at() + 1, ArrowUp: at() - 1 + count, ...(typing ? {} : { Home: 0, End: count - 1 }) };
    if (event.key === "Escape") close();
    else if (event.key === "Tab" && onDone && event.shiftKey) (search ?? list).focus();
    else if (event.key === "Tab" && most() > 1 && !onDone && !event.shiftKey && enough()) popup.querySelector("button")?.focus();
    else if (event.key === "Tab") leave();
    else if (onDone) return;
    else if (event.key in to) setAt((to[event.key] as number) % count);
    else if (event.key === "Enter" || (event.key === " " && !typing)) pick(rows()[at()]);
    else return;
    event.preventDefault();
  };

  const put = () => {
    popup.style.width = `${button.offsetWidth}px`;
    putBeside(popup, boxOf(button), "below");
  };
  const over = new AbortController();
  onMount(() => {
    popup.showPopover();
    put();
    // On phones, the keyboard would cover the list.
    ((!touch() && search) || list).focus({ preventScroll: true });
    const always = { capture: true, passive: true, signal: over.signal };
    const outside = (event: Event) => !popup.contains(event.target as Node);
    addEventListener("scroll", (event) => outside(event) && put(), always);
    addEventListener("resize", put, always);
    addEventListener("pointerdown", (event) => outside(event) && !button.contains(event.target as Node) && leave(), always);
    // A press on the button closes the list like any press outside, and must not open it again.
    const pressed = (event: Event) => {
      event.stopPropagation();
      leave();
    };
    button.addEventListener("click", pressed, { signal: over.signal });
  });
  onCleanup(() => over.abort());
  backCloses(touch, () => close());
  createEffect(on(rows, put, { defer: true }));
  createEffect(() => document.getElementById(active() ?? "")?.scrollIntoView({ block: "nearest" }));
  const incomplete = () => {
    const guildId = place()?.guild_id ?? "";
    return offersPeople(props.select) && Object.keys(members[guildId] ?? {}).length < (guilds[guildId]?.member_count ?? 0);
  };
  createEffect(
    on(query, (wanted) => {
      if (!incomplete()) return;
      const timer = setTimeout(findMembers, ASK_MS, place()?.guild_id, wanted.trim(), 25);
      onCleanup(() => clearTimeout(timer));
    }),
  );
  /** The message around the list must not open its menu. */
  const keep = (event: Event) => event.stopPropagation();

  return (
    <div ref={popup} popover="manual" class={styles.popup} data-free onKeyDown={keys} onPointerDown={keep} onContextMenu={keep}>
      <Show when={searches}>
        <input
          ref={search}
          type="search"
          dir="auto"
          role="combobox"
          class={styles.search}
          autocomplete="off"
          placeholder={words.search}
          aria-label={words.search}
          aria-expanded="true"
          aria-controls={id}
          aria-activedescendant={active()}
          onInput={(event) => {
            setAt(0);
            setQuery(event.currentTarget.value);
          }}
        />
      </Show>
      <div ref={list} id={id} role="listbox" tabindex="0" class={styles.list} aria-label={props.name} aria-multiselectable={most() > 1} aria-activedescendant={active()}>
        <For each={rows()}>
          {(value, index) => {
            const offer = createMemo(() => offerOf(props.select, place(), value));
            const chosen = () => picked().includes(value);
            return (
              <div
                id={`${id}-${index()}`}
                role="option"
                class={styles.option}
                data-active={index() === at()}
                aria-selected={chosen()}
                aria-disabled={full() && !chosen()}
                onMouseDown={(event) => event.preventDefault()}
                onClick={() => {
                  setAt(index());
                  pick(value);
                }}
              >
                {offer().sign()}
                <span class={styles.words}>
                  <bdi>{offer().name}</bdi>
                  <Show when={offer().note}>{(note) => <bdi class="soft small">{note()}</bdi>}</Show>
                </span>
                <span class={styles.mark} data-box={most() > 1}>
                  <Show when={chosen()}>
                    <Icon name="check" size={16} />
                  </Show>
                </span>
              </div>
            );
          }}
        </For>
      </div>
      <Show when={!rows().length || all().length > MOST_ROWS || (incomplete() && !query())}>
        <p class={styles.note} role="status">
          {rows().length ? words.more : words.nothing}
        </p>
      </Show>
      <Show when={most() > 1}>
        <div class={styles.foot}>
          <span class="soft small">{rangeWords(props.select.min_values ?? 1, most())}</span>
          <Button kind="primary" disabled={!enough()} onClick={() => close(picked())}>
            {words.done}
          </Button>
        </div>
      </Show>
    </div>
  );
}
