// The marks after a name: the role icon, a timeout, the owner's crown and the bot tag.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { profile } from "../../i18n/profile.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { users } from "../../store/users/users.ts";
import { Icon } from "../../ui/Icon.tsx";
import { memberRoleIcon } from "../guilds/roles/RoleIcon.tsx";
import { timeoutMark } from "./timeouts.tsx";
import styles from "./UserBadges.module.css";
import { GuestTag } from "./GuestTag.tsx";

export function UserBadges(props: { id: Id; guildId?: Id; ownerId?: Id | null }): JSX.Element {
  const owner = () => (props.guildId ? userProfile.owner : userProfile.groupOwner);
  return (
    <>
      {memberRoleIcon(props.guildId, props.id)}
      {timeoutMark(props.guildId, props.id)}
      <Show when={(props.ownerId ?? guilds[props.guildId ?? ""]?.owner_id) === props.id}>
        <span class={styles.crown} role="img" aria-label={owner()} data-tip={owner()}>
          <Icon name="crown" size={14} />
        </span>
      </Show>
      {users[props.id]?.guest && <GuestTag />}
      <Show when={users[props.id]?.bot}>
        <span class={styles.bot}>{profile.bot}</span>
      </Show>
    </>
  );
}
