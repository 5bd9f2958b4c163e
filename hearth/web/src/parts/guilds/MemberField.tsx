// A field that finds a member by typing: a few matches are offered below it.
import { createEffect, createMemo, createSignal, createUniqueId, For, type JSX, on, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { permissions } from "../../i18n/permissions.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { users } from "../../store/users/users.ts";
import { boxOf } from "../../ui/beside.ts";
import { putBeside } from "../../ui/placement.ts";
import offered from "../../ui/Choices.module.css";
import { TextField } from "../../ui/Field.tsx";
import { Face } from "../users/Face.tsx";
import styles from "./MemberField.module.css";
import { createMemberSearch } from "./memberSearch.ts";
import { backClosesSuggestions } from "../../ui/back.ts";

const text = permissions.editor;
const MOST = 8;

export function MemberField(props: { label: string; guildId: Id; value?: Id; eligible?: (id: Id) => boolean; onChoose: (id: Id) => void }): JSX.Element {
  const id = createUniqueId();
  const [query, setQuery] = createSignal<string | null>(null);
  const [chosen, setChosen] = createSignal(0);
  let frame!: HTMLDivElement;
  let list: HTMLDivElement | undefined;

  const matches = createMemberSearch(() => props.guildId, query);
  const found = createMemo(() => matches().filter((one) => props.eligible?.(one) ?? true).slice(0, MOST));
  const place = (element: HTMLDivElement) => {
    list = element;
    queueMicrotask(() => {
      const input = frame.querySelector("input") as HTMLInputElement;
      element.showPopover();
      element.style.width = `${input.clientWidth}px`;
      putBeside(element, boxOf(input), "below");
    });
  };
  createEffect(on(found, () => list?.isConnected && putBeside(list, boxOf(frame.querySelector("input") as Element), "below"), { defer: true }));
  backClosesSuggestions(() => query() !== null, () => setQuery(null));
  const choose = (one: Id | undefined) => {
    if (!one) return;
    setQuery(null);
    props.onChoose(one);
  };
  const keys = (event: KeyboardEvent) => {
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (query() === null) return;
    if (step) setChosen((chosen() + step + found().length) % Math.max(1, found().length));
    else if (event.key === "Enter") choose(found()[chosen()]);
    else if (event.key === "Escape") setQuery(null);
    else return;
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <div ref={frame} onFocusOut={() => setQuery(null)}>
      <TextField
        label={props.label}
        role="combobox"
        autocomplete="off"
        placeholder={text.find}
        aria-expanded={query() !== null}
        aria-controls={id}
        aria-activedescendant={found().length ? `${id}-${chosen()}` : undefined}
        value={query() ?? (props.value ? nameIn(props.guildId, props.value) : "")}
        onFocus={(event) => event.currentTarget.select()}
        onInput={(event) => {
          setChosen(0);
          setQuery(event.currentTarget.value);
        }}
        onKeyDown={keys}
      />
      <Show when={query() !== null}>
        <div ref={place} id={id} popover="manual" role="listbox" aria-label={props.label} class={styles.list}>
          <For each={found()} fallback={<p class={styles.nobody}>{text.nobody}</p>}>
            {(one, at) => (
              <div
                role="option"
                id={`${id}-${at()}`}
                aria-selected={at() === chosen()}
                class={offered.choice}
                // The field keeps the focus, so that the list stays until the click.
                onMouseDown={(event) => event.preventDefault()}
                onClick={() => choose(one)}
              >
                <Face id={one} guildId={props.guildId} size={24} />
                <span class="cut grow">{nameIn(props.guildId, one)}</span>
                <span class="cut soft small">{users[one]?.username}</span>
              </div>
            )}
          </For>
        </div>
      </Show>
    </div>
  );
}
