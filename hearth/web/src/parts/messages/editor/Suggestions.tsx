// The suggestion list. It is a popover, so that no timeline or dialog clips it.
import { createEffect, Index, type JSX, on, onCleanup, onMount, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import choices from "../../../ui/Choices.module.css";
import { Face } from "../../users/Face.tsx";
import type { Autocomplete } from "./autocomplete.ts";
import styles from "./Editor.module.css";
import { Icon } from "../../../ui/Icon.tsx";
import { backClosesSuggestions } from "../../../ui/back.ts";

const GAP_PX = 6;

/** Place the list above the field, or below if it fits better there. The visual viewport ends at the keyboard. */
function place(list: HTMLElement, anchor: Element): void {
  const field = anchor.getBoundingClientRect();
  const viewportTop = visualViewport?.offsetTop ?? 0;
  const roomAbove = field.top - viewportTop - 2 * GAP_PX;
  const roomBelow = viewportTop + (visualViewport?.height ?? innerHeight) - field.bottom - 2 * GAP_PX;
  const isAbove = roomAbove >= Math.min(list.scrollHeight, roomBelow);
  list.style.left = `${field.left}px`;
  list.style.width = `${field.width}px`;
  list.style.maxHeight = `${isAbove ? roomAbove : roomBelow}px`;
  list.style.top = `${isAbove ? field.top - GAP_PX - list.offsetHeight : field.bottom + GAP_PX}px`;
}

export function Suggestions(props: { state: Autocomplete; anchor: Element; guildId?: Id }): JSX.Element {
  let list!: HTMLDivElement;
  const update = () => place(list, props.anchor);
  const listeners = new AbortController();
  onMount(() => {
    list.showPopover();
    visualViewport?.addEventListener("resize", update, { signal: listeners.signal });
    addEventListener("scroll", update, { capture: true, passive: true, signal: listeners.signal });
  });
  backClosesSuggestions(() => true, props.state.close);
  onCleanup(() => listeners.abort());
  createEffect(on(() => props.state.candidates(), update));
  createEffect(() => list.children[props.state.selected()]?.scrollIntoView({ block: "nearest" }));
  return (
    <div
      ref={list}
      id={props.state.listId}
      popover="manual"
      role="listbox"
      tabindex="0"
      aria-label={composer.suggestions}
      class={`${choices.choices} ${styles.suggestions}`}
      onMouseDown={(event) => event.preventDefault()}
    >
      <Index each={props.state.candidates()}>
        {(candidate, index) => (
          <div
            id={`${props.state.listId}-${index}`}
            role="option"
            aria-selected={index === props.state.selected()}
            class={choices.choice}
            onClick={() => props.state.accept(candidate())}
          >
            <Show when={candidate().userId} keyed>
              {(userId) => <Face id={userId} guildId={props.guildId} size={24} />}
            </Show>
            <Show when={candidate().imageUrl}>{(url) => <img class={styles.icon} src={url()} alt="" />}</Show>
            <Show when={candidate().glyph}>{(glyph) => <span class={styles.icon}>{glyph()}</span>}</Show>
            {candidate().isVoice && <Icon name="volume" size={16} />}
            <bdi class="cut">{candidate().isVoice ? candidate().names[0] : candidate().label}</bdi>
            <bdi class={`soft small cut grow ${styles.note}`}>{candidate().note}</bdi>
          </div>
        )}
      </Index>
    </div>
  );
}
