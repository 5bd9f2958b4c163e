// A text that a rule has caught, with the match marked, and the reason in words.
import { type JSX, Show } from "solid-js";
import { marked } from "../../../core/moderation/automod.ts";
import type { Id } from "../../../core/api/types.ts";
import { automodAlerts as text } from "../../../i18n/automodAlerts.ts";
import styles from "../reports/cases.module.css";
import { withNames } from "../reports/quoted.ts";

export function Caught(props: { guildId: Id; text: string; match?: string | null; keyword?: string | null; folded: boolean; signs: string[] }): JSX.Element {
  const parts = () => marked(withNames(props.text, props.guildId), props.match);
  const reasons = () => [
    ...(props.keyword ? [text.matches({ keyword: props.keyword })] : []),
    ...(props.folded ? [text.folded] : []),
    ...props.signs.map((sign) => (text.signs as Record<string, string>)[sign] ?? sign),
  ];
  return (
    <>
      <p class={styles.quoted} dir="auto">
        {parts()[0]}
        <Show when={parts()[1]}>
          <mark>{parts()[1]}</mark>
        </Show>
        {parts()[2]}
      </p>
      <p class={`${styles.reason} soft small`}>{reasons().join(" · ")}</p>
    </>
  );
}
