// The buttons and selects of a message. Only the one that waits for the bot is busy.
import { createEffect, createMemo, createSignal, type JSX, on, Show } from "solid-js";
import { useComponent } from "../../../actions/bots/interactions.ts";
import type { Button, Select } from "../../../core/bots/components.ts";
import { safeUrl } from "../../../core/messages/markup/markdown.ts";
import { defaultsOf } from "../../../core/bots/modals.ts";
import type { Message } from "../../../core/api/types.ts";
import { components as words } from "../../../i18n/components.ts";
import { failureAt, isBusy } from "../../../store/bots/interactions.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { Link } from "../../messages/markup/Markdown.tsx";
import styles from "./Controls.module.css";
import { SelectBox } from "./SelectBox.tsx";
import { Emoji, Spinner } from "./Signs.tsx";

export function MessageButton(props: { button: Button; message: Message }): JSX.Element {
  const url = () => !props.button.disabled && props.button.url && safeUrl(props.button.url);
  const busy = () => isBusy(props.message.id, props.button.custom_id ?? "");
  const disabled = () => props.button.disabled || !props.button.custom_id;
  const press = () => {
    const { type, custom_id } = props.button;
    if (custom_id && !disabled()) useComponent(props.message, { type, custom_id });
  };
  const label = () => (
    <span class={styles.label}>
      <Emoji of={props.button.emoji} alone={!props.button.label} />
      <Show when={props.button.style === 6 ? words.purchase : props.button.label}>{(text) => <bdi>{text()}</bdi>}</Show>
      <Show when={props.button.url}>
        <Icon name="link" size={16} />
      </Show>
    </span>
  );
  return (
    <Show
      when={url()}
      fallback={
        // `disabled` would drop the focus of a button that the bot turns off after a press.
        <button type="button" class={styles.button} data-style={props.button.style} aria-disabled={disabled()} aria-busy={busy()} onClick={press}>
          {label()}
          <Show when={busy()}>
            <Spinner />
          </Show>
        </button>
      }
    >
      {(to) => (
        <Link url={to()} class={styles.button}>
          {label()}
        </Link>
      )}
    </Show>
  );
}

/** A select shows the person's choice until the bot edits the message, or fails to answer. */
export function MessageSelect(props: { select: Select; message: Message }): JSX.Element {
  const [chosen, setChosen] = createSignal<string[]>();
  const failed = createMemo(() => failureAt(props.message.id)?.customId === props.select.custom_id);
  createEffect(on([() => props.select, failed], () => setChosen(undefined), { defer: true }));
  const choose = (values: string[]) => {
    useComponent(props.message, { type: props.select.type, custom_id: props.select.custom_id }, values);
    setChosen(values);
  };
  return (
    <SelectBox
      select={props.select}
      channelId={props.message.channel_id}
      values={chosen() ?? defaultsOf(props.select)}
      least={props.select.min_values ?? 1}
      busy={isBusy(props.message.id, props.select.custom_id)}
      onChoose={choose}
    />
  );
}
