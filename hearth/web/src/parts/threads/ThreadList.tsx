// The panel with the active and the archived threads of a channel.
import { type JSX, Show } from "solid-js";
import type { Channel } from "../../core/api/types.ts";
import { threadLinks } from "../../i18n/threadLinks.ts";
import { threads as text } from "../../i18n/threads.ts";
import { channelName, may } from "../../store/guilds/channels.ts";
import { Button } from "../../ui/Button.tsx";
import { Choice } from "../../ui/Field.tsx";
import { openDialog } from "../shell/dialogs.ts";
import { Panel } from "../shell/Panel.tsx";
import panel from "../shell/Panel.module.css";
import { FindField } from "./FindField.tsx";
import { foundThreads } from "./found.ts";
import { lastActive } from "./lastActive.ts";
import { ListEnd } from "./ListEnd.tsx";
import { Marks } from "./Marks.tsx";
import { menuAt } from "./menuAt.tsx";
import { followThread } from "./navigation.ts";
import { mayStartPrivate, pathOf } from "./rights.ts";
import styles from "./threads.module.css";
import { createEntrySignal } from "../../ui/history/entries.ts";
import { GradualFor } from "../../ui/Gradual.tsx";

export default function ThreadList(props: { channel: Channel }): JSX.Element {
  const [which, setWhich] = createEntrySignal<"active" | "archived">("threads.which", "active");
  const [name, setName] = createEntrySignal("threads.name", "");
  const archived = () => which() === "archived";
  const found = foundThreads(props.channel.id, () => ({ name: name().trim(), archived: archived(), sort_by: archived() ? "archive_time" : "last_message_time" }));
  return (
    <Panel title={threadLinks.list}>
      <div class={styles.tools}>
        <FindField label={text.list.find} value={name()} onInput={setName} />
        <Choice plain label={text.list.which} value={which()} options={[["active", text.list.active], ["archived", text.list.archived]]} onChange={setWhich} />
        <Show when={may(props.channel, "CREATE_PUBLIC_THREADS") || mayStartPrivate(props.channel)}>
          <Button kind="primary" onClick={() => openDialog({ kind: "thread", channelId: props.channel.id })}>
            {text.new}
          </Button>
        </Show>
      </div>
      <div class={panel.list}>
        <ul class={styles.cards} aria-busy={found.phase() === "loading"}>
          <GradualFor each={found.threads()}>{(thread) => <Card thread={thread} />}</GradualFor>
        </ul>
        <ListEnd found={found} icon={archived() ? "archive" : "thread"} nothing={name().trim() ? text.list.noMatch : archived() ? text.list.noArchived : text.list.noActive} />
      </div>
    </Panel>
  );
}

function Card(props: { thread: Channel }): JSX.Element {
  const menu = menuAt(() => props.thread, styles.more);
  return (
    <li class={styles.card}>
      <a class={styles.title} href={pathOf(props.thread)} onClick={(event) => followThread(event, props.thread)} {...menu.handlers}>
        {channelName(props.thread)}
      </a>
      <p class={styles.meta}>
        <Marks thread={props.thread} />
        <span>{text.messages({ count: props.thread.message_count ?? 0 })}</span>
        <span>{lastActive(props.thread)}</span>
      </p>
      <menu.Button />
    </li>
  );
}
