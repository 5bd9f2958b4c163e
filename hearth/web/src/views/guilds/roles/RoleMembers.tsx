// The members of a role, with ways to add and remove them.
import { createSignal, For, type JSX, Show } from "solid-js";
import { findGuildMembers } from "../../../actions/moderation/desk.ts";
import { giveRole } from "../../../actions/guilds/guilds.ts";
import type { Id } from "../../../core/api/types.ts";
import { channelSettings } from "../../../i18n/channelSettings.ts";
import { common } from "../../../i18n/common.ts";
import { roleSettings as text } from "../../../i18n/roleSettings.ts";
import { givableRoles } from "../../../parts/moderation/members/rights.ts";
import { Face } from "../../../parts/users/Face.tsx";
import { MemberField } from "../../../parts/guilds/MemberField.tsx";
import { memberOf, nameIn } from "../../../store/guilds/guilds.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { createRoster } from "../../moderation/roster.ts";
import styles from "./roles.module.css";

const SEARCH_DELAY_MS = 250;

export function RoleMembers(props: { guildId: Id; roleId: Id }): JSX.Element {
  const [search, setSearch] = createSignal("");
  const roster = createRoster(
    () => ({ role_id: props.roleId, query: search() }),
    (query) => findGuildMembers(props.guildId, query),
  );
  const { state } = roster;
  const canAssign = () => givableRoles(props.guildId).some((role) => role.id === props.roleId);
  let summary!: HTMLParagraphElement;
  let searchTimer: ReturnType<typeof setTimeout> | undefined;

  function searchSoon(query: string): void {
    clearTimeout(searchTimer);
    searchTimer = setTimeout(() => setSearch(query.trim()), SEARCH_DELAY_MS);
  }

  async function assign(userId: Id, assigned: boolean): Promise<void> {
    if (!assigned) summary.focus({ preventScroll: true });
    if (await attempt(() => giveRole(props.guildId, userId, props.roleId, assigned))) roster.reload();
  }

  return (
    <>
      <Show when={canAssign()}>
        <MemberField
          label={text.addMember}
          guildId={props.guildId}
          eligible={(id) => !memberOf(props.guildId, id)?.roles.includes(props.roleId)}
          onChoose={(id) => void assign(id, true)}
        />
      </Show>
      <TextField
        type="search"
        label={text.searchMembers}
        maxlength="100"
        onInput={(event) => searchSoon(event.currentTarget.value)}
      />
      <p ref={summary} class={state.fault ? "bad" : "soft small"} role="status" tabindex="-1">
        {state.fault || (state.busy ? common.loading : text.memberCount({ count: state.total }))}
      </p>
      <ul class={styles.members}>
        <For each={state.entries}>
          {({ member: { user } }) => (
            <li data-user={user.id} data-guild={props.guildId}>
              <Face id={user.id} guildId={props.guildId} size={24} />
              <span class="cut">{nameIn(props.guildId, user.id)}</span>
              <span class="cut grow soft small">{user.username}</span>
              <Show when={canAssign()}>
                <IconButton
                  icon="close"
                  label={channelSettings.remove({ name: nameIn(props.guildId, user.id) })}
                  onClick={() => void assign(user.id, false)}
                />
              </Show>
            </li>
          )}
        </For>
      </ul>
      <Show when={state.next || state.fault}>
        <Button busy={state.busy} onClick={() => roster.more()}>
          {state.fault ? common.tryAgain : text.showMore}
        </Button>
      </Show>
    </>
  );
}
