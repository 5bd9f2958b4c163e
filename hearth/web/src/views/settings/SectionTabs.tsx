// The title and tabs of a settings page that has several sections.
import { Index, type JSX } from "solid-js";
import type { PageLink } from "../../parts/shell/settingsPages.ts";
import { followWith, navigateUp } from "../../ui/router.ts";
import styles from "./Settings.module.css";

// A tab replaces the history entry, so Back leaves the page. Unlike a redirect, `navigateUp` protects typed text.
const switchTab = followWith(navigateUp);

export function SectionTabs(props: { page: PageLink; base: string; current: string }): JSX.Element {
  return (
    <nav class={styles.tabs} aria-label={props.page.name}>
      <p aria-hidden="true">{props.page.name}</p>
      <div>
        <Index each={props.page.sections}>
          {(section) => (
            <a
              href={`${props.base}/${section().tab}`}
              aria-current={section().tab === props.current ? "page" : undefined}
              onClick={switchTab}
            >
              {section().name}
            </a>
          )}
        </Index>
      </div>
    </nav>
  );
}
