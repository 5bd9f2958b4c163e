// The result of a dice roll. No Markdown or embed looks like this, so nobody can type one.
import { For, type JSX, Show } from "solid-js";
import type { RollObject } from "../../../core/api/schema.ts";
import { describeRoll } from "../../../core/messages/dice.ts";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./Roll.module.css";

export default function Roll(props: { roll: RollObject }): JSX.Element {
  return (
    <div class={styles.roll} role="img" aria-label={`${describeRoll(props.roll)} #${props.roll.number}`} dir="ltr">
      <b class={styles.total}>
        <Icon name="dice" />
        {props.roll.total}
      </b>
      <div class={styles.terms}>
        <For each={props.roll.terms}>
          {(term, index) => (
            <span class={styles.term}>
              <Show when={index() || term.negative}>{term.negative ? "− " : "+ "}</Show>
              {term.notation}
              <For each={term.dice}>
                {(die) => (
                  <span class={styles.die} data-dropped={die.dropped || undefined}>
                    {die.value}
                  </span>
                )}
              </For>
            </span>
          )}
        </For>
      </div>
      <small class={styles.number}>#{props.roll.number}</small>
    </div>
  );
}
