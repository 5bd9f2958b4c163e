// Small parts of the welcome and its editors: an emoji, and a list of chosen roles or channels.
import { For, type JSX, Show } from "solid-js";
import { emojiUrl } from "../../../core/api/cdn.ts";
import type { Id } from "../../../core/api/types.ts";
import type { SmallEmoji } from "../../../core/community/welcome.ts";
import { newcomers as text } from "../../../i18n/newcomers.ts";
import { SelectField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Welcome.module.css";

export function Sign(props: { emoji?: SmallEmoji; fallback?: JSX.Element }): JSX.Element {
  return (
    <Show when={props.emoji?.id || props.emoji?.name} fallback={props.fallback}>
      <Show when={props.emoji?.id} fallback={<span class={styles.emoji} aria-hidden="true">{props.emoji?.name}</span>}>
        {(id) => <img class={styles.emoji} src={emojiUrl({ id: id() })} alt="" />}
      </Show>
    </Show>
  );
}

/** Several choices from a menu. Each chosen one is a button that removes it. */
export function Several(props: { label: string; hint?: string; error?: string; chosen: Id[]; offered: [Id, string][]; nameOf: (id: Id) => string; onChange: (ids: Id[]) => void }): JSX.Element {
  let group!: HTMLDivElement;
  const remove = (id: Id) => {
    props.onChange(props.chosen.filter((one) => one !== id));
    group.querySelector("select")?.focus();
  };
  return (
    <div ref={group} class={styles.group}>
      <SelectField
        label={props.label}
        hint={props.hint}
        error={props.error}
        value=""
        options={[["", text.add], ...props.offered.filter(([id]) => !props.chosen.includes(id))]}
        onChange={(event) => event.currentTarget.value && props.onChange([...props.chosen, event.currentTarget.value])}
      />
      <Show when={props.chosen.length}>
        <div class={styles.chips}>
          <For each={props.chosen}>
            {(id) => (
              <button type="button" aria-label={text.remove({ name: props.nameOf(id) })} onClick={() => remove(id)}>
                <span class="cut">{props.nameOf(id)}</span> <Icon name="close" size={14} />
              </button>
            )}
          </For>
        </div>
      </Show>
    </div>
  );
}
