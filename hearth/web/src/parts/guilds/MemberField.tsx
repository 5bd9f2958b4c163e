// A field that finds a member by typing: a few matches are offered below it.
import { createEffect, createMemo, createSignal, createUniqueId, For, type JSX, on, onCleanup, Show } from "solid-js";
import { findMembers } from "../../actions/guilds/members.ts";
import { fit } from "../../core/text/fit.ts";
import type { Id } from "../../core/api/types.ts";
import { permissions } from "../../i18n/permissions.ts";
import { guilds, members, nameIn } from "../../store/guilds/guilds.ts";
import { userName, users } from "../../store/users/users.ts";
import { boxOf, putBeside } from "../../ui/beside.ts";
import offered from "../../ui/Choices.module.css";
import { TextField } from "../../ui/Field.tsx";
import { Face } from "../users/Face.tsx";
import styles from "./MemberField.module.css";

const text = permissions.editor;
const MOST = 8;
/** Pause after a key before the server is asked for more members of a large community. */
const ASK_MS = 200;

export function MemberField(props: { label: string; guildId: Id; value?: Id; eligible?: (id: Id) => boolean; onChoose: (id: Id) => void }): JSX.Element {
  const id = createUniqueId();
  const [query, setQuery] = createSignal<string | null>(null);
  const [chosen, setChosen] = createSignal(0);
  let frame!: HTMLDivElement;
  let list: HTMLDivElement | undefined;

  const known = () => Object.keys(members[props.guildId] ?? {});
  const found = createMemo(() => {
    const wanted = query();
    if (wanted === null) return [];
    const rank = (one: Id) => Math.max(...[nameIn(props.guildId, one), userName(users[one]), users[one]?.username ?? ""].map((name) => fit(name, wanted.replace(/^@/, ""))));
    return known()
      .map((one) => ({ one, rank: rank(one), name: nameIn(props.guildId, one) }))
      .filter((each) => each.rank > 0 && (props.eligible?.(each.one) ?? true))
      .sort((a, b) => b.rank - a.rank || a.name.localeCompare(b.name))
      .slice(0, MOST)
      .map((each) => each.one);
  });
  createEffect(
    on(query, (wanted) => {
      if (!wanted?.trim() || known().length >= (guilds[props.guildId]?.member_count ?? 0)) return;
      const timer = setTimeout(() => findMembers(props.guildId, wanted.trim().replace(/^@(?=.)/, "")), ASK_MS);
      onCleanup(() => clearTimeout(timer));
    }),
  );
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
