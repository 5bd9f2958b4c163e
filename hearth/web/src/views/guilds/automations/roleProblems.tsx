// Says why a role menu or the role for new members gives no role, and notices when that may have changed.
import { createMemo, For, type JSX } from "solid-js";
import type { AutoRoleObject, RoleMenuObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { roleMenus as text } from "../../../i18n/roleMenus.ts";
import { roles, rolesOf } from "../../../store/guilds/guilds.ts";

type Offer = Pick<AutoRoleObject, "role_id" | "problem">;

export const roleName = (guildId: Id, roleId: Id | null): string => roles[guildId]?.[roleId ?? ""]?.name ?? text.deletedRole;

/** Return a value that changes with the community's roles, so that a resource loads again. */
export function watchRoles(guildId: () => Id): () => string {
  return createMemo(() => JSON.stringify([guildId(), rolesOf(guildId()).map((role) => [role.id, role.permissions])]));
}

function describe(guildId: Id, { role_id, problem }: Offer): string[] {
  if (!problem) return [];
  if (problem === "author_left" || problem === "author_not_allowed") return [text.problems[problem]];
  if (problem === "role_unknown") return [text.roleProblems[problem]];
  return [text.roleProblems[problem]({ role: roleName(guildId, role_id) })];
}

export function Problems(props: { guildId: Id; offers: Offer[]; message?: RoleMenuObject["problem"] }): JSX.Element {
  const lines = () => {
    if (props.message === "message_deleted") return [text.problems.message_deleted];
    const found = new Set(props.offers.flatMap((offer) => describe(props.guildId, offer)));
    return props.message && !found.size ? [text.problems[props.message]] : [...found];
  };
  return <For each={lines()}>{(line) => <span class="bad small">{line}</span>}</For>;
}
