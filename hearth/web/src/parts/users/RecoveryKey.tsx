// Shows a key that the server can't show again. `children` replace the advice for a recovery key.
import type { JSX } from "solid-js";
import { signIn } from "../../i18n/signIn.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import styles from "./RecoveryKey.module.css";

export function RecoveryKey(props: { value: string; children?: JSX.Element }): JSX.Element {
  return (
    <div class={styles.key}>
      <code>{props.value}</code>
      <Button icon="copy" onClick={() => void copy(props.value)}>
        {signIn.recovery.copy}
      </Button>
      {props.children ?? <p class="soft small">{signIn.recovery.once}</p>}
    </div>
  );
}
