// Opens the search box from a phone's home screen.
import type { JSX } from "solid-js";
import { shell } from "../../../i18n/shell.ts";
import { isAtHome } from "../../../parts/shell/pages.ts";
import { openSwitcher } from "../../../parts/shell/keyboard/switcher.ts";
import { Button } from "../../../ui/Button.tsx";
import styles from "./home.module.css";

export default function FindBar(): JSX.Element {
  return (
    <div class={styles.findBar}>
      <Button icon="search" aria-haspopup="dialog" data-find={isAtHome() || undefined} onClick={openSwitcher}>
        {shell.header.search}
      </Button>
    </div>
  );
}
