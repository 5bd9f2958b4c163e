// Further options of a new invite: the roles that it gives, and the only people who can accept it.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { newcomers } from "../../../i18n/newcomers.ts";
import { roles } from "../../../store/guilds/guilds.ts";
import { TextField } from "../../../ui/Field.tsx";
import { givableRoles } from "../../moderation/members/rights.ts";
import { Several } from "./pieces.tsx";
import styles from "./Welcome.module.css";

const text = newcomers.invite;

export function InviteOptions(props: { guildId: Id; roleIds: Id[]; onRoles: (ids: Id[]) => void; onFile: (file: File | undefined) => void; children: JSX.Element }): JSX.Element {
  return (
    <details class={styles.more}>
      <summary>{text.more}</summary>
      <div class={styles.stack}>
        {props.children}
        <Show when={givableRoles(props.guildId).length}>
          <Several label={text.roles} chosen={props.roleIds} offered={givableRoles(props.guildId).map((one) => [one.id, one.name])} nameOf={(id) => roles[props.guildId]?.[id]?.name ?? ""} onChange={props.onRoles} />
        </Show>
        <TextField type="file" accept=".csv,.tsv,.txt,text/csv" label={text.people} hint={text.peopleHint} onChange={(event) => props.onFile(event.currentTarget.files?.[0])} />
      </div>
    </details>
  );
}
