// The Communities tab while no community is selected.
import type { JSX } from "solid-js";
import { tabs as text } from "../../../i18n/tabs.ts";
import { openDialog } from "../../../parts/shell/dialogs.ts";
import { guildList } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./home.module.css";

export default function NoCommunity(): JSX.Element {
  return (
    <div class={styles.empty}>
      <Icon name="home" size={32} />
      <p>{guildList().length ? text.choose : text.none}</p>
      <Button kind="primary" onClick={() => openDialog({ kind: "add" })}>
        {text.join}
      </Button>
    </div>
  );
}
