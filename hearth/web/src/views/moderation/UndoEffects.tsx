// The effects of one action, each with what an undo would do about it.
import { For, type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import type { Action, Effect } from "../../core/moderation/undo.ts";
import { audit } from "../../i18n/audit.ts";
import { undo as text } from "../../i18n/undo.ts";
import styles from "./Undo.module.css";
import { inOrder, sentenceOf, valuesOf } from "./undoWords.ts";
import { GradualFor } from "../../ui/Gradual.tsx";

/** Effects that are shown at once. */
const FIRST = 4;

/** `id` is given to the first effect, which names the action. `children` stand below the effects. */
export function UndoEffects(props: { action: Action; guildId: Id; id?: string; children?: JSX.Element }): JSX.Element {
  const effects = () => inOrder(props.action);
  const rest = () => effects().slice(FIRST);
  return (
    <div class={styles.effects}>
      <For each={effects().slice(0, FIRST)}>{(effect, at) => <One effect={effect} guildId={props.guildId} id={at() ? undefined : props.id} />}</For>
      <Show when={rest().length}>
        <details open={rest().some(({ outlook }) => outlook === "changed" || outlook === "forbidden")}>
          <summary>{text.moreEffects({ count: rest().length })}</summary>
          <GradualFor each={rest()}>{(effect) => <One effect={effect} guildId={props.guildId} />}</GradualFor>
        </details>
      </Show>
      <Show when={props.action.reason}>{(reason) => <q class="soft small">{reason()}</q>}</Show>
      {props.children}
    </div>
  );
}

function One(props: { effect: Effect; guildId: Id; id?: string }): JSX.Element {
  const { outlook } = props.effect;
  return (
    <div class={styles.effect}>
      <p id={props.id}>
        {sentenceOf(props.effect, props.guildId)}{" "}
        {outlook !== "ready" && (
          <span class={styles.outlook} data-outlook={outlook}>
            {text.outlooks[outlook]}
          </span>
        )}
      </p>
      <For each={valuesOf(props.effect, props.guildId)}>
        {(line) => (
          <p class={styles.values}>
            {line.what}: {line.is && line.was ? <del>{line.was}</del> : line.was}
            <Show when={line.was && line.is}>
              <span aria-hidden="true"> → </span>
              <span class="unseen"> {audit.became} </span>
            </Show>
            {line.is}
          </p>
        )}
      </For>
    </div>
  );
}
