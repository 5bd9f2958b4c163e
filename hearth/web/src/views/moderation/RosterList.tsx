// Rows of members with the time of joining and their last activity.
import { For, type JSX, Show } from "solid-js";
import { ago } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { desk } from "../../i18n/desk.ts";
import shared from "../../parts/moderation/members/desk.module.css";
import { Signals } from "../../parts/moderation/members/Signals.tsx";
import { daysAgo, listed } from "../../parts/moderation/members/words.ts";
import { Face } from "../../parts/users/Face.tsx";
import { memberOf, nameIn, rolesOf } from "../../store/guilds/guilds.ts";
import { now } from "../../store/time/clock.ts";
import { Button } from "../../ui/Button.tsx";
import styles from "./Members.module.css";
import type { Roster } from "./roster.ts";

const text = desk.members;

/** `before` and `name` give the start of each row. */
export function RosterList(props: { guildId: Id; roster: Roster; before?: (id: Id) => JSX.Element; name: (id: Id) => JSX.Element }): JSX.Element {
  const { state, more } = props.roster;
  const roleNames = (id: Id) => {
    const held = memberOf(props.guildId, id)?.roles ?? [];
    return held.length ? listed(rolesOf(props.guildId).flatMap((role) => (held.includes(role.id) ? role.name : []))) : "";
  };
  return (
    <>
      <ul class={styles.rows} aria-busy={state.busy}>
        <For each={state.entries}>
          {(entry) => {
            const { user, joined_at } = entry.member;
            return (
              <li data-user={user.id} data-guild={props.guildId}>
                {props.before?.(user.id)}
                <Face id={user.id} guildId={props.guildId} size={32} />
                <div class={styles.person}>
                  <div class="grow">
                    <p class={shared.marks}>
                      {props.name(user.id)}
                      <Signals guildId={props.guildId} id={user.id} signals={entry.signals} />
                    </p>
                    <p class="soft small cut">{[nameIn(props.guildId, user.id) !== user.username && user.username, entry.former_name && text.formerly({ name: entry.former_name }), roleNames(user.id)].filter(Boolean).join(" · ")}</p>
                  </div>
                  <p class={`${styles.times} soft small`}>
                    <span>{text.joinedAgo({ time: ago(Date.parse(joined_at), Math.max(now(), Date.parse(joined_at))) })}</span>
                    <span>{entry.last_active ? text.activeAgo({ time: daysAgo(entry.last_active) }) : text.neverActive}</span>
                  </p>
                </div>
              </li>
            );
          }}
        </For>
      </ul>
      <Show when={state.fault}>
        <p class="bad" role="alert">
          {state.fault}
        </p>
      </Show>
      <Show when={state.next}>
        <Button data-more class={styles.more} onClick={() => state.busy || more()}>
          {text.more}
        </Button>
      </Show>
    </>
  );
}
