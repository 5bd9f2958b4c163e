// The list of keyboard shortcuts.
import { For, type JSX } from "solid-js";
import { FIXED, GROUPS } from "../../../core/shell/keys.ts";
import { fixedKeys } from "../../../i18n/fixedKeys.ts";
import { keys as text } from "../../../i18n/keys.ts";
import { shortcut } from "../../../store/shell/keys.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { navigate } from "../../../ui/router.ts";
import { KeyCaps } from "./KeyCaps.tsx";
import styles from "./Keys.module.css";

export default function Keys(props: { onClose: () => void }): JSX.Element {
  const group = (title: string, rows: [name: string, keys: string][]) => (
    <section>
      <h3>{title}</h3>
      <dl>
        <For each={rows.filter(([, keys]) => keys)}>
          {([name, keys]) => (
            <div>
              <dt>{name}</dt>
              <dd>
                <KeyCaps keys={keys} />
              </dd>
            </div>
          )}
        </For>
      </dl>
    </section>
  );
  const edit = () => {
    props.onClose();
    navigate("/settings/keys");
  };
  return (
    <Dialog title={text.title} onClose={props.onClose} actions={<Button icon="gear" onClick={edit}>{text.edit}</Button>}>
      {/* The list scrolls, and the keyboard must reach it. */}
      <div class={styles.keys} tabindex="0">
        {(["everywhere", "message"] as const).map((name) => group(text.groups[name], GROUPS[name].map((one) => [text.names[one], shortcut(one)])))}
        {group(text.groups.fixed, (Object.keys(FIXED) as (keyof typeof FIXED)[]).map((one) => [fixedKeys[one], FIXED[one]]))}
      </div>
    </Dialog>
  );
}
