// Suggestions above the composer: they complete a name that a person started to type.
import { type Accessor, createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { findMembers } from "../../actions/members.ts";
import type { Channel, Id } from "../../core/types.ts";
import { composer } from "../../i18n/composer.ts";
import { channels, may } from "../../store/channels.ts";
import { guilds } from "../../store/guilds.ts";
import offered from "../../ui/Choices.module.css";
import { type Begun, begunAt, type Choice, emoji, people, places } from "../complete.ts";
import { Face } from "../Face.tsx";
import styles from "./Composer.module.css";

export interface Completion {
  choices: Accessor<Choice[]>;
  chosen: Accessor<number>;
  /** Look for a started name before the caret. */
  look(): void;
  close(): void;
  /** Handle a key that belongs to open suggestions; return whether it did. */
  key(event: KeyboardEvent): boolean;
  take(choice: Choice): void;
}

/** `insert` replaces a part of the text. */
export function completion(
  channel: Accessor<Channel>, area: () => HTMLTextAreaElement, insert: (what: string, from: number, to: number) => void,
): Completion {
  const [begun, setBegun] = createSignal<Begun | null>(null);
  const [found, setFound] = createSignal<Choice[]>([]);
  const [chosen, setChosen] = createSignal(0);
  const now = () => begunAt(area().value, area().selectionStart);
  // In a large community, more members arrive a moment later.
  const choices = createMemo<Choice[]>(() => {
    const name = begun();
    if (name?.mark === "@") return people(channel(), name.query, may(channels[channel().id], "MENTION_EVERYONE"));
    if (name?.mark === "#") return places(channel(), name.query);
    return name ? found() : [];
  });
  const look = () => {
    const name = now();
    setBegun(name);
    setChosen(0);
    const guildId = channel().guild_id;
    if (name?.mark === "@" && guildId && guilds[guildId]?.large && name.query) findMembers(guildId, name.query);
    // The first search loads the table of emoji, and may end after the next one.
    if (name?.mark === ":") void emoji(guildId, name.query).then((list) => begun() === name && setFound(list));
  };
  const close = () => void setBegun(null);
  const take = (choice: Choice) => {
    const name = now();
    if (name) insert(choice.text, name.from, area().selectionStart);
    close();
  };
  const key = (event: KeyboardEvent) => {
    const list = choices();
    if (!list.length) return false;
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step) setChosen((chosen() + step + list.length) % list.length);
    else if (event.key === "Enter" || event.key === "Tab") take(list[chosen()] as Choice);
    else if (event.key === "Escape") close();
    else return false;
    event.preventDefault();
    event.stopPropagation();
    return true;
  };
  return { choices, chosen, look, close, key, take };
}

export function Suggestions(props: { from: Completion; guildId?: Id }): JSX.Element {
  return (
    <Show when={props.from.choices().length}>
      <div class={`${offered.choices} ${styles.above}`} role="listbox" id="choices" aria-label={composer.suggestions}>
        <For each={props.from.choices()}>
          {(choice, index) => (
            <div
              role="option"
              id={`choice${index()}`}
              aria-selected={index() === props.from.chosen()}
              class={offered.choice}
              onPointerDown={(event) => {
                event.preventDefault();
                props.from.take(choice);
              }}
            >
              <Show when={choice.userId}>{(user) => <Face id={user()} guildId={props.guildId} size={24} />}</Show>
              <Show when={choice.picture}>{(src) => <img class={styles.picture} src={src()} alt="" />}</Show>
              <Show when={choice.glyph}>
                <span class={styles.glyph}>{choice.glyph}</span>
              </Show>
              <bdi class="cut">{choice.label}</bdi>
              <bdi class="soft small cut grow">{choice.note}</bdi>
            </div>
          )}
        </For>
      </div>
    </Show>
  );
}
