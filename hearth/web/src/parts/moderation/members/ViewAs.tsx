// Choose the role or member as whom to view a community.
import { createSignal, type JSX } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { sight } from "../../../i18n/sight.ts";
import { rolesOf } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { MemberField } from "../../guilds/MemberField.tsx";
import { startViewing } from "./viewing.ts";

const text = sight.viewAs;

export function ViewAs(props: { guildId: Id; onClose: () => void }): JSX.Element {
  const [role, setRole] = createSignal(props.guildId);
  const options = () => rolesOf(props.guildId).map((one): [string, string] => [one.id, `@${one.name.replace(/^@/, "")}`]);
  return (
    <Dialog
      title={text.title}
      intro={text.intro}
      cancel
      onClose={props.onClose}
      onSubmit={() => startViewing(props.guildId, { role_id: role() })}
      actions={
        <Button type="submit" kind="primary">
          {text.action}
        </Button>
      }
    >
      <SelectField label={text.role} value={role()} options={options()} onChange={(event) => setRole(event.currentTarget.value)} />
      <MemberField label={text.member} guildId={props.guildId} onChoose={(id) => startViewing(props.guildId, { user_id: id })} />
    </Dialog>
  );
}
