// Opens the quick switcher and the search from a phone's home screen.
import type { JSX } from "solid-js";
import { navigation } from "../../../i18n/navigation.ts";
import { shell } from "../../../i18n/shell.ts";
import { setSwitching } from "../../../parts/shell/keyboard/switcher.ts";
import { setPanel } from "../../../store/shell/place.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import styles from "./home.module.css";
import { isAtHome } from "../../../parts/shell/pages.ts";

export default function FindBar(): JSX.Element {
  return (
    <div class={styles.findBar}>
      <Button icon="bolt" onClick={() => setSwitching(true)}>
        <span class="cut">{navigation.findConversation}</span>
      </Button>
      <IconButton
        icon="search"
        data-find={isAtHome() || undefined}
        label={shell.header.searchLabel}
        onClick={() => setPanel("search")}
      />
    </div>
  );
}
