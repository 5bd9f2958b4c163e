// A phone's list of rows that each lead to a page.
import { Index, type JSX, Show } from "solid-js";
import { Dynamic } from "solid-js/web";
import { Icon, type IconName } from "../Icon.tsx";
import { follow } from "../router.ts";
import styles from "./PageList.module.css";

/** A page has an address, or `open` if it's inside a dialog. */
export type PageRow = { name: string; icon?: IconName } & ({ href: string } | { open: () => void });

const attributesOf = (row: PageRow) =>
  "href" in row ? { href: row.href, onClick: follow } : { type: "button", onClick: row.open };

export function PageList(props: { label: string; rows: PageRow[] }): JSX.Element {
  return (
    <nav aria-label={props.label}>
      <ul class={styles.list}>
        <Index each={props.rows}>
          {(row) => (
            <li>
              <Dynamic component={"href" in row() ? "a" : "button"} {...attributesOf(row())}>
                <Show when={row().icon}>{(icon) => <Icon name={icon()} size={18} />}</Show>
                <span class="grow">{row().name}</span>
                <Icon name="chevron" size={18} class={styles.chevron} />
              </Dynamic>
            </li>
          )}
        </Index>
      </ul>
    </nav>
  );
}
