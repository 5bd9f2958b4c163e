// An imported author with their picture, their names and one line about them.
import type { JSX } from "solid-js";
import { avatarUrl } from "../../core/api/cdn.ts";
import type { User } from "../../core/api/types.ts";
import { userName } from "../../store/users/users.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import styles from "./claims.module.css";

export function OldSelf(props: { user: User; children?: JSX.Element }): JSX.Element {
  return (
    <div class={styles.person}>
      <Avatar id={props.user.id} name={userName(props.user)} src={avatarUrl(props.user)} size={40} />
      <span>
        <span>
          <b>
            <bdi>{userName(props.user)}</bdi>
          </b>{" "}
          {userName(props.user) !== props.user.username && <bdi class="soft">{props.user.username}</bdi>}
        </span>
        <span class="soft small">{props.children}</span>
      </span>
    </div>
  );
}
