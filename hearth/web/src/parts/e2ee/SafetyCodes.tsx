// The digits with which people check each other's cards.
import { For, type JSX } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { safetyCode } from "../../core/e2ee/dmKey.ts";
import type { Card } from "../../core/e2ee/types.ts";
import { e2eeDialogs } from "../../i18n/e2eeDialogs.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import styles from "./Readers.module.css";

const text = e2eeDialogs.details;

export function SafetyCodes(props: { people: { user: Id; card: Card | undefined }[] }): JSX.Element {
  return (
    <dl class={styles.codes}>
      <For each={props.people}>
        {({ user, card }) => {
          const name = <bdi>{nameIn(undefined, user)}</bdi>;
          return (
            <>
              <dt>{user === myId() ? text.you({ name }) : name}</dt>
              <dd classList={{ soft: !card }}>{card ? safetyCode(card) : text.noCode}</dd>
            </>
          );
        }}
      </For>
    </dl>
  );
}
