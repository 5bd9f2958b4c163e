// Says that the server has no GIF search, and who can turn it on.
import { For, type JSX, Show } from "solid-js";
import { GIF_KEY_PAGES } from "../../../core/messages/gifs/keyPages.ts";
import { gifPicker } from "../../../i18n/gifPicker.ts";
import { session } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { navigate } from "../../../ui/router.ts";
import styles from "./GifPicker.module.css";

const text = gifPicker.searchOff;

export function SearchOff(): JSX.Element {
  return (
    <div class={styles.searchOff}>
      <b>{text.title}</b>
      <Show when={session.me?.operator} fallback={<p>{text.member}</p>}>
        <p>{text.operator}</p>
        <For each={Object.entries(GIF_KEY_PAGES)}>
          {([provider, url]) => (
            <a href={url} target="_blank" rel="noreferrer">
              {text.getKey({ provider })}
            </a>
          )}
        </For>
        <Button kind="primary" onClick={() => navigate("/console/settings/gifs")}>
          {text.enterKey}
        </Button>
      </Show>
    </div>
  );
}
