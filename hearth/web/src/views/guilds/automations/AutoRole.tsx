// The role that every new member gets.
import { createSignal, type JSX, Show } from "solid-js";
import { getAutoRole, saveAutoRole } from "../../../actions/community/roleMenus.ts";
import type { AutoRoleObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { roleMenus } from "../../../i18n/roleMenus.ts";
import { offerableRoles } from "../../../parts/moderation/members/rights.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import rows from "../../../ui/Rows.module.css";
import { sending } from "../../../ui/sending.ts";
import { Problems, roleName, watchRoles } from "./roleProblems.tsx";
import { Section } from "./Section.tsx";

const text = roleMenus.auto;

export function AutoRole(props: { guildId: Id }): JSX.Element {
  const [found, { mutate }] = createResource(
    watchRoles(() => props.guildId),
    () => getAutoRole(props.guildId),
  );
  const [isOpen, setOpen] = createSignal(false);
  const current = () => (loaded(found)?.role_id ? loaded(found) : undefined);
  const action = (
    <Button disabled={!loaded(found)} onClick={() => setOpen(true)}>
      {current() ? text.change : text.choose}
    </Button>
  );
  return (
    <Section icon="userCheck" title={text.title} about={text.about} action={action}>
      <LoadError of={found}>
        <Show when={current()}>
          {(offer) => (
            <ul class={rows.rows}>
              <li>
                <span class="grow">
                  <b>{roleName(props.guildId, offer().role_id)}</b>
                  <Problems guildId={props.guildId} offers={[offer()]} />
                </span>
              </li>
            </ul>
          )}
        </Show>
      </LoadError>
      <Show when={isOpen()}>
        <AutoRoleDialog
          guildId={props.guildId}
          roleId={current()?.role_id ?? ""}
          onSaved={mutate}
          onClose={() => setOpen(false)}
        />
      </Show>
    </Section>
  );
}

function AutoRoleDialog(props: {
  guildId: Id;
  roleId: Id;
  onSaved: (offer: AutoRoleObject) => void;
  onClose: () => void;
}): JSX.Element {
  const { guildId, onSaved, onClose } = props;
  const options = offerableRoles(guildId).map((role): [string, string] => [role.id, role.name]);
  // The current role stays selected even if the user can't offer it, so that Save doesn't turn it off.
  if (props.roleId && !options.some(([id]) => id === props.roleId))
    options.unshift([props.roleId, roleName(guildId, props.roleId)]);
  const [roleId, setRoleId] = createSignal(props.roleId);
  const save = sending(async () => {
    onSaved(await saveAutoRole(guildId, roleId() || null));
    onClose();
  });
  return (
    <Dialog
      title={text.title}
      intro={text.intro}
      cancel
      onClose={onClose}
      onSubmit={() => void save.send()}
      actions={
        <Button type="submit" kind="primary" busy={save.busy()}>
          {roleMenus.save}
        </Button>
      }
    >
      <SelectField
        label={text.role}
        hint={roleMenus.form.offered}
        value={roleId()}
        options={[["", text.off], ...options]}
        onChange={(event) => setRoleId(event.currentTarget.value)}
      />
      <Show when={save.error()}>
        <p class="bad" role="alert">
          {save.error()}
        </p>
      </Show>
    </Dialog>
  );
}
