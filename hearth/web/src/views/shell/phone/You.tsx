// The You tab: the user's name and status, and the way to the profile and the settings.
import { Index, type JSX, Show } from "solid-js";
import { shell } from "../../../i18n/shell.ts";
import { CustomStatus } from "../../../parts/users/CustomStatus.tsx";
import { Face } from "../../../parts/users/Face.tsx";
import { accountItems, statusItems } from "../../../parts/users/SelfBar.tsx";
import { me, myId, seemsConnected } from "../../../store/users/session.ts";
import { userName } from "../../../store/users/users.ts";
import { Icon } from "../../../ui/Icon.tsx";
import type { MenuItem } from "../../../ui/Menu.tsx";
import styles from "./home.module.css";
import { Settings } from "../../settings/lazySettings.ts";

export default function You(): JSX.Element {
  // Opening the settings tries again, and reports a failure.
  Settings.preload().catch(() => {});
  return (
    <div class={styles.you}>
      <div class={styles.identity}>
        <Face id={myId()} size={64} status={seemsConnected()} />
        <div>
          <h2 class="cut">{userName(me())}</h2>
          <span class="cut soft">{me().username}</span>
          <CustomStatus id={myId()} />
        </div>
      </div>
      <Rows label={shell.status.own} items={statusItems()} />
      <Rows items={accountItems()} />
    </div>
  );
}

function Rows(props: { label?: string; items: MenuItem[] }): JSX.Element {
  return (
    <div class={styles.rows} role="group" aria-label={props.label}>
      <Index each={props.items.filter((item) => !item.hidden)}>
        {(item) => (
          <button type="button" aria-pressed={item().checked} onClick={(event) => item().run?.(event)}>
            <span class={styles.sign} aria-hidden="true">
              <Show when={item().icon} fallback={item().sign}>
                {(icon) => <Icon name={icon()} />}
              </Show>
            </span>
            <span class="grow">{item().text}</span>
            <Show when={item().checked}>
              <Icon name="check" />
            </Show>
          </button>
        )}
      </Index>
    </div>
  );
}
