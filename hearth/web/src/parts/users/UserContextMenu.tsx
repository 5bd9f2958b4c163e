// The context menu of a user.
import type { JSX } from "solid-js";
import { loadProfile } from "../../actions/users/profiles.ts";
import { guilds, memberOf, nameIn } from "../../store/guilds/guilds.ts";
import { Menu } from "../../ui/Menu.tsx";
import { userMenuItems } from "./menuItems.ts";
import { hasAccount } from "./rights.ts";
import styles from "./UserContextMenu.module.css";
import { showUserMenu, type UserTarget } from "./userMenu.ts";
import { createResource } from "../../ui/loading/resource.ts";

export default function UserContextMenu(props: { target: UserTarget }): JSX.Element {
  const { target } = props;
  const { id, guildId, at } = target;
  if (guildId && guilds[guildId]?.large && !memberOf(guildId, id) && hasAccount(id)) {
    // The profile brings the member's roles. If it fails, the items that depend on them stay hidden.
    createResource(() => loadProfile(id, guildId));
  }
  // Unlike other menus, this one is outside all landmarks of the page.
  return (
    <section aria-label={nameIn(guildId, id)} class={styles.landmark}>
      <Menu label={nameIn(guildId, id)} at={at} items={userMenuItems(target)} onClose={() => showUserMenu(null)} />
    </section>
  );
}
