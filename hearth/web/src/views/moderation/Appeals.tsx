// The queue of appeals by people who were banned.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { cases } from "../../i18n/cases.ts";
import styles from "../../parts/moderation/reports/cases.module.css";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import { Decision, Outcome, Queue, State, timeOf } from "./Queue.tsx";

const text = cases.appeals;

export default function Appeals(props: { guildId: Id }): JSX.Element {
  return (
    <Queue guildId={props.guildId} kind="appeals">
      {(one) => (
        <>
          <div class={styles.head}>
            <div>
              <h2>
                <PersonName guildId={props.guildId} id={one.user.id} />
              </h2>
              <p class="soft small">{text.appealed({ time: timeOf(one.created_at) })}</p>
            </div>
            <State state={one.state} />
          </div>
          <Show when={one.ban_reason}>{(reason) => <p>{cases.mine.reason({ reason: reason() })}</p>}</Show>
          <p class={styles.quoted} dir="auto">
            {one.text}
          </p>
          <Show when={one.state === "open"} fallback={<Outcome one={one} />}>
            <Decision kind="appeals" one={one} label={text.answer} choices={[["accepted", text.accept], ["denied", text.deny]]} />
          </Show>
        </>
      )}
    </Queue>
  );
}
