// Text that a person wrote and can't send: it stays here for copying.
import type { JSX } from "solid-js";
import { common } from "../../i18n/common.ts";
import { lost } from "../../i18n/lost.ts";
import { Button } from "../../ui/Button.tsx";
import { copyWire } from "./editor/clipboard.ts";
import { withNames } from "./editor/labels.ts";
import styles from "./KeptText.module.css";

export function KeptText(props: { text: string; guildId?: string; note: string }): JSX.Element {
  const text = () => withNames(props.text, props.guildId);
  return (
    <div class={styles.kept}>
      <p class="soft small">{props.note}</p>
      <textarea readonly dir="auto" rows={Math.min(8, text().split("\n").length + 1)} aria-label={lost.draft} value={text()} />
      <Button icon="copy" onClick={() => void copyWire(props.text, props.guildId)}>
        {common.copy}
      </Button>
    </div>
  );
}
