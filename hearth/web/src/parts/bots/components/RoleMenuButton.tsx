// A role menu's button, which shows whether the user has its role.
import { createSignal, type JSX, Show } from "solid-js";
import { pressRoleMenuButton } from "../../../actions/community/roleMenus.ts";
import type { Message, Role } from "../../../core/api/types.ts";
import type { Button } from "../../../core/bots/components.ts";
import { roleOfButton } from "../../../core/community/roleMenuButtons.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { memberOf, roles } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import styles from "./Controls.module.css";
import { Emoji, Spinner } from "./Signs.tsx";

const guildOf = (message: Message) => channels[message.channel_id]?.guild_id;

/** Return the role that a button gives, unless it was deleted. */
export function offeredRole(button: Button, message: Message): Role | undefined {
  return roles[guildOf(message) ?? ""]?.[roleOfButton(button) ?? ""];
}

/** Return whether a button belongs to a role menu, and its role was deleted. */
export function hasLostRole(button: Button, message: Message): boolean {
  return Boolean(message.reaction_roles && roleOfButton(button)) && !offeredRole(button, message);
}

export function RoleMenuButton(props: { button: Button; role: Role; message: Message }): JSX.Element {
  const [busy, setBusy] = createSignal(false);
  const hasRole = () => memberOf(guildOf(props.message), myId())?.roles.includes(props.role.id) ?? false;
  const press = async () => {
    if (busy()) return;
    setBusy(true);
    await attempt(() => pressRoleMenuButton(props.message, props.button.custom_id, !hasRole()));
    setBusy(false);
  };
  return (
    <button type="button" class={styles.button} aria-pressed={hasRole()} aria-busy={busy()} onClick={() => void press()}>
      <span class={styles.label}>
        <span class={styles.tick}>
          <Show when={hasRole()}>
            <Icon name="check" size={16} />
          </Show>
        </span>
        <Emoji of={props.button.emoji} />
        <bdi>{props.button.label ?? props.role.name}</bdi>
      </span>
      <Show when={busy()}>
        <Spinner />
      </Show>
    </button>
  );
}
