// The open requests to the moderators, beside the reports.
import { createMemo, For, type JSX, Show } from "solid-js";
import { createdMs } from "../../core/api/snowflake.ts";
import type { Id } from "../../core/api/types.ts";
import { stamp } from "../../core/time/time.ts";
import { contact } from "../../i18n/contact.ts";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import cases from "../../parts/moderation/reports/cases.module.css";
import { awaitsModerators, openRequests } from "../../store/threads/contact.ts";
import { today } from "../../store/time/clock.ts";
import { follow } from "../../ui/router.ts";
import rows from "../../ui/Rows.module.css";
import page from "../settings/Settings.module.css";

const text = contact.list;

export function OpenRequests(props: { guildId: Id }): JSX.Element {
  const requests = createMemo(() => openRequests(props.guildId));
  return (
    <Show when={requests().length}>
      <section class={page.part}>
        <h2>{text.title}</h2>
        <p class="soft small">{text.intro}</p>
        <ul class={rows.rows}>
          <For each={requests()}>
            {(thread) => (
              <li>
                <span class="grow">
                  <a class="cut" href={`/channels/${props.guildId}/${thread.id}`} onClick={follow}>
                    <b dir="auto">{thread.name}</b>
                  </a>
                  <span class="soft small">
                    <PersonName guildId={props.guildId} id={thread.owner_id ?? ""} /> · {stamp(createdMs(thread.id), today())}
                  </span>
                </span>
                <span class={cases.state} data-state={awaitsModerators(thread) ? "open" : undefined}>
                  {awaitsModerators(thread) ? text.waiting : text.answered}
                </span>
              </li>
            )}
          </For>
        </ul>
      </section>
    </Show>
  );
}
