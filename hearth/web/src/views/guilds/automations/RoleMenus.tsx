// The community's role menus.
import { createSignal, type JSX, Show } from "solid-js";
import { deleteRoleMenu, listRoleMenus } from "../../../actions/community/roleMenus.ts";
import type { RoleMenuObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { roleMenus as text } from "../../../i18n/roleMenus.ts";
import { type Existing, RoleMenuDialog, toExisting } from "../../../parts/community/roles/RoleMenuDialog.tsx";
import styles from "../../../parts/community/roles/RoleMenu.module.css";
import { jumpTo } from "../../../parts/messages/jump.ts";
import { confirm } from "../../../parts/shell/dialogs.ts";
import { channels, signedName } from "../../../store/guilds/channels.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { Rows } from "../../../ui/Rows.tsx";
import { Problems, roleName, watchRoles } from "./roleProblems.tsx";
import { Section } from "./Section.tsx";

export function RoleMenus(props: { guildId: Id }): JSX.Element {
  const [menus, { refetch }] = createResource(
    watchRoles(() => props.guildId),
    () => listRoleMenus(props.guildId),
  );
  const [editing, setEditing] = createSignal<{ existing?: Existing }>();
  const place = (menu: RoleMenuObject) => {
    const channel = channels[menu.channel_id];
    return text.summary[menu.style]({ channel: channel ? signedName(channel) : text.deletedChannel });
  };
  const remove = (menu: RoleMenuObject) => {
    const { guildId } = props;
    const run = () => deleteRoleMenu(guildId, menu.message_id).finally(() => void refetch());
    confirm({ title: text.removeTitle, text: text.removeText, action: text.removeAction, run });
  };
  return (
    <Section
      icon="role"
      title={text.title}
      about={text.about}
      action={<Button onClick={() => setEditing({})}>{text.create}</Button>}
    >
      <Show when={menus.error || menus.latest?.length}>
        <Rows found={menus} nothing="">
          {(menu) => (
            <>
              <span class="grow">
                <b>{menu.options.map((option) => roleName(props.guildId, option.role_id)).join(", ")}</b>
                <span class="soft small">{place(menu)}</span>
                <Problems guildId={props.guildId} offers={menu.options} message={menu.problem} />
              </span>
              <div class={styles.tools}>
                <Show when={menu.problem !== "message_deleted"}>
                  <IconButton
                    icon="chat"
                    label={text.jump}
                    onClick={() => jumpTo({ id: menu.message_id, channel_id: menu.channel_id })}
                  />
                  <IconButton icon="pencil" label={text.edit} onClick={() => setEditing({ existing: toExisting(menu) })} />
                </Show>
                <IconButton icon="trash" label={text.remove} onClick={() => remove(menu)} />
              </div>
            </>
          )}
        </Rows>
      </Show>
      <Show when={editing()} keyed>
        {({ existing }) => (
          <RoleMenuDialog
            guildId={props.guildId}
            existing={existing}
            onSaved={() => void refetch()}
            onClose={() => setEditing()}
          />
        )}
      </Show>
    </Section>
  );
}
