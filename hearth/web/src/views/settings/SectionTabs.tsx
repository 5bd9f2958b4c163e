// The tabs of a settings page that has several sections.
import { Index, type JSX, Show } from "solid-js";
import { followWith, navigateUp } from "../../ui/router.ts";
import styles from "./SectionTabs.module.css";

// A tab replaces the history entry, so Back leaves the page. Unlike a redirect, `navigateUp` protects typed text.
const switchTab = followWith(navigateUp);

interface TabsProps {
  page: { name: string; sections?: { tab: string; name: string }[] };
  /** Each section is at BASE/TAB. */
  base: string;
  current: string;
  /** The page has a heading above the tabs, so they don't show its name. */
  untitled?: boolean;
}

export function SectionTabs(props: TabsProps): JSX.Element {
  return (
    <nav class={styles.tabs} classList={{ [styles.titled as string]: !props.untitled }} aria-label={props.page.name}>
      <Show when={!props.untitled}>
        <p aria-hidden="true">{props.page.name}</p>
      </Show>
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
