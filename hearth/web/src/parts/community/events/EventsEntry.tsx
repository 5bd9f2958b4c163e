// The way to a community's events, above its channels. It names the event that is running.
import { For, type JSX, Show } from "solid-js";
import { Status } from "../../../core/community/planned.ts";
import type { Id } from "../../../core/api/types.ts";
import { guildMenu } from "../../../i18n/guildMenu.ts";
import { shell } from "../../../i18n/shell.ts";
import { plannedIn } from "../../../store/community/planned.ts";
import { Icon } from "../../../ui/Icon.tsx";
import tree from "../../guilds/channels/ChannelTree.module.css";
import { openDialog } from "../../shell/dialogs.ts";
import styles from "./EventsEntry.module.css";

const MOST_RUNNING = 3;

export default function EventsEntry(props: { guildId: Id }): JSX.Element {
  const all = () => plannedIn(props.guildId);
  const running = () => all().filter((one) => one.status === Status.ACTIVE).slice(0, MOST_RUNNING);
  return (
    <div class={styles.entries}>
      <button type="button" class={tree.entry} onClick={() => openDialog({ kind: "events", guildId: props.guildId })}>
        <Icon name="calendar" size={18} />
        <span class="cut grow">{guildMenu.events}</span>
        <Show when={all().length}>{(count) => <span class="small">{count()}</span>}</Show>
      </button>
      <For each={running()}>
        {(one) => (
          <button type="button" class={`${tree.entry} ${styles.running}`} onClick={() => openDialog({ kind: "events", guildId: props.guildId, eventId: one.id })}>
            <span class="cut grow">{one.name}</span>
            <span class={tree.live}>{shell.channels.live}</span>
          </button>
        )}
      </For>
    </div>
  );
}
