// The image or emoji of a role.
import type { JSX } from "solid-js";
import { compare } from "../../../core/api/snowflake.ts";
import type { Id, Role } from "../../../core/api/types.ts";
import { memberOf, roles } from "../../../store/guilds/guilds.ts";
import styles from "./roles.module.css";

export const hasIcon = (role: Role | undefined): boolean => Boolean(role?.icon || role?.unicode_emoji);

export function RoleIcon(props: { role: Role }): JSX.Element {
  const url = () => `/cdn/role-icons/${props.role.id}/${props.role.icon}.webp?size=64`;
  return (
    <span class={styles.icon} role="img" aria-label={props.role.name} data-tip={props.role.name}>
      {props.role.icon ? <img src={url()} alt="" /> : props.role.unicode_emoji}
    </span>
  );
}

/** Return the icon of a member's highest role that has one. This is no component, to keep timeline rows cheap. */
export function memberRoleIcon(guildId: Id | undefined, userId: Id): JSX.Element {
  const held = memberOf(guildId, userId)?.roles.flatMap((id) => roles[guildId ?? ""]?.[id] ?? []) ?? [];
  const [highest] = held.filter(hasIcon).sort((a, b) => b.position - a.position || compare(a.id, b.id));
  return highest && <RoleIcon role={highest} />;
}
