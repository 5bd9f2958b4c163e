// The member list of a group DM.
import { For, type JSX } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { shell } from "../../../i18n/shell.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import styles from "../../guilds/MemberList.module.css";
import { MemberRow } from "../../guilds/MemberList.tsx";

export default function GroupMembers(props: { group: Channel }): JSX.Element {
  const ids = () =>
    [...new Set([myId(), ...(props.group.recipient_ids ?? [])])].sort((a, b) =>
      nameIn(undefined, a).localeCompare(nameIn(undefined, b)),
    );
  return (
    <aside class={styles.list} aria-label={shell.members.label} tabindex="0">
      <div class={styles.row}>
        <h2 class={styles.group}>
          {shell.members.label} <span>{ids().length}</span>
        </h2>
      </div>
      <For each={ids()}>{(id) => <MemberRow item={{ member: id }} ownerId={props.group.owner_id} />}</For>
    </aside>
  );
}
