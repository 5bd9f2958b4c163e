// The banner while the person views a community as a role or member.
import type { JSX } from "solid-js";
import { sight } from "../../../i18n/sight.ts";
import { nameIn, roles } from "../../../store/guilds/guilds.ts";
import { setViewing, viewing } from "../../../store/moderation/viewAs.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import styles from "./desk.module.css";
import { BannerSlot } from "../../shell/Banners.tsx";

const text = sight.viewAs;

export default function ViewBanner(): JSX.Element {
  const name = () => {
    const now = viewing();
    if (!now) return "";
    const { guildId, viewer } = now;
    return "user_id" in viewer ? nameIn(guildId, viewer.user_id) : `@${roles[guildId]?.[viewer.role_id]?.name.replace(/^@/, "") ?? ""}`;
  };
  return (
    <BannerSlot kind="mode">
      <section class={styles.banner} aria-label={text.title}>
        <Icon name="eye" size={18} />
        <p role="status">{text.banner({ name: <b>{name()}</b> })}</p>
        <Button kind="quiet" onClick={() => openDialog({ kind: "viewAs", guildId: viewing()?.guildId ?? "" })}>
          {text.change}
        </Button>
        <Button onClick={() => setViewing(null)}>{text.exit}</Button>
      </section>
    </BannerSlot>
  );
}
