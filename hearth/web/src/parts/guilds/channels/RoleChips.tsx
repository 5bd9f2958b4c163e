// A checkbox for each role of a community, except @everyone.
import { For, type JSX, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { channelSettings as text } from "../../../i18n/channelSettings.ts";
import { rolesOf } from "../../../store/guilds/guilds.ts";
import { RoleDot } from "../roles/RoleDot.tsx";
import styles from "./channels.module.css";

export function RoleChips(props: {
  guildId: Id;
  isChecked: (roleId: Id) => boolean;
  onChange: (roleId: Id, checked: boolean) => void;
}): JSX.Element {
  const roles = () => rolesOf(props.guildId).filter((role) => role.id !== props.guildId);
  return (
    <Show when={roles().length}>
      <fieldset class={styles.group}>
        <legend>{text.rolesWithAccess}</legend>
        <div class={styles.chips}>
          <For each={roles()}>
            {(role) => (
              <label>
                <input
                  type="checkbox"
                  checked={props.isChecked(role.id)}
                  onChange={(event) => props.onChange(role.id, event.currentTarget.checked)}
                />
                <RoleDot color={role.color} />
                <span class="cut">{role.name}</span>
              </label>
            )}
          </For>
        </div>
      </fieldset>
    </Show>
  );
}
