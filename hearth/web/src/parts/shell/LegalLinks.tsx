// Links to the operator's privacy notice, terms and legal notice.
import { For, type JSX, Show } from "solid-js";
import { common } from "../../i18n/common.ts";
import { identity } from "../../store/shell/identity.ts";
import styles from "./identity.module.css";

const LINKS = ["privacy_url", "terms_url", "legal_notice_url"] as const;

export function LegalLinks(): JSX.Element {
  const links = () => LINKS.filter((name) => identity()[name]);
  return (
    <Show when={links().length}>
      <p class={styles.legal}>
        <For each={links()}>
          {(name) => (
            <a href={identity()[name] ?? undefined} target="_blank" rel="noreferrer">
              {common.legal[name]}
            </a>
          )}
        </For>
      </p>
    </Show>
  );
}
