// The part of the settings that installs Hearth as an app, or says how.
import { type JSX, Show } from "solid-js";
import { isApplePhone } from "../../../core/shell/ios.ts";
import { app } from "../../../i18n/app.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { canInstall, install, isApp } from "../../../ui/install.ts";
import styles from "./Hints.module.css";

const text = app.install;

export function InstallApp(): JSX.Element {
  const way = () => {
    if (isApp()) return text.done;
    if (!isApplePhone(navigator.userAgent, navigator.maxTouchPoints)) return canInstall() ? text.hint : text.menu;
    return [text.appleHint({ share: <Icon name="share" size={16} class={styles.icon} /> }), " ", text.appleStorage];
  };
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      <p class="soft">{way()}</p>
      <Show when={canInstall()}>
        <div>
          <Button icon="download" onClick={() => void install()}>
            {text.action}
          </Button>
        </div>
      </Show>
    </section>
  );
}
