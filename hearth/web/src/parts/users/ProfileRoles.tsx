// A member's roles, with a button to change them.
import { createSignal, For, type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { profile as text } from "../../i18n/profile.ts";
import { memberOf, rolesOf } from "../../store/guilds/guilds.ts";
import { IconButton } from "../../ui/Button.tsx";
import { below, Menu, type Spot } from "../../ui/Menu.tsx";
import { givableRoles } from "../moderation/members/rights.ts";
import { RoleDot } from "../guilds/roles/RoleDot.tsx";
import { roleItems } from "./memberItems.tsx";
import styles from "./Profile.module.css";

export function ProfileRoles(props: { id: Id; guildId: Id }): JSX.Element {
  const { id, guildId } = props;
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const roles = () => rolesOf(guildId).filter((role) => memberOf(guildId, id)?.roles.includes(role.id));
  const canEdit = () => givableRoles(guildId).length > 0;
  return (
    <Show when={roles().length || canEdit()}>
      <section>
        <h3>{text.roles}</h3>
        <ul class={styles.roles}>
          <For each={roles()}>
            {(role) => (
              <li class={styles.role}>
                <RoleDot color={role.color} />
                <bdi class="cut">{role.name}</bdi>
              </li>
            )}
          </For>
          <Show when={canEdit()}>
            <li>
              <IconButton
                icon="plus"
                size={16}
                label={text.giveRoles}
                aria-haspopup="menu"
                aria-expanded={menu() !== null}
                onClick={(event) => setMenu(below(event.currentTarget))}
              />
            </li>
          </Show>
        </ul>
        <Show when={menu()}>
          {(at) => <Menu label={text.roles} at={at()} items={roleItems(guildId, id)} onClose={() => setMenu(null)} />}
        </Show>
      </section>
    </Show>
  );
}
