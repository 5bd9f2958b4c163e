// A person in a list. A click opens their profile, and the context menu is the user menu.
import type { JSX } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { showProfile } from "./profile.ts";
import styles from "./UserButton.module.css";

export function UserButton(props: { id: Id; guildId?: Id; children: JSX.Element }): JSX.Element {
  return (
    <button
      type="button"
      class={styles.user}
      data-user={props.id}
      data-guild={props.guildId ?? "@me"}
      onClick={(event) => showProfile(props.id, props.guildId, event.currentTarget)}
    >
      {props.children}
    </button>
  );
}
