// The name of a person. For moderators it opens the panel for this person.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { openDialog } from "../../shell/dialogs.ts";
import styles from "./desk.module.css";
import { isModerator } from "./rights.ts";

export function PersonName(props: { guildId: Id; id: Id }): JSX.Element {
  const name = () => nameIn(props.guildId, props.id);
  const open = (event: MouseEvent) => {
    event.stopPropagation();
    openDialog({ kind: "person", guildId: props.guildId, userId: props.id });
  };
  return (
    <Show when={isModerator(props.guildId)} fallback={<b>{name()}</b>}>
      <button type="button" class={styles.name} data-user={props.id} data-guild={props.guildId} aria-haspopup="dialog" onClick={open}>
        {name()}
      </button>
    </Show>
  );
}
