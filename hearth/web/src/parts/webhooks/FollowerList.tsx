// The communities that follow an announcement channel.
import { type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { type Follower, listFollowers, removeFollower } from "../../actions/messages/copies.ts";
import type { Id } from "../../core/api/types.ts";
import { copies } from "../../i18n/copies.ts";
import { userName } from "../../store/users/users.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Button } from "../../ui/Button.tsx";
import { Rows } from "../../ui/Rows.tsx";
import { confirm } from "../shell/dialogs.ts";
import styles from "./webhooks.module.css";

const text = copies.followers;

export function FollowerList(props: { channelId: Id }): JSX.Element {
  const [followers, { refetch }] = createResource(() => props.channelId, listFollowers);
  const remove = ({ webhook_id, guild }: Follower) =>
    confirm({ title: text.ask({ name: guild.name }), text: text.text, action: text.remove, run: () => removeFollower(props.channelId, webhook_id).finally(refetch) });
  return (
    <div class={styles.list}>
      <p class="soft">{text.intro}</p>
      <Rows found={followers} nothing={text.none}>
        {(follower) => (
          <>
            <div class={styles.summary}>
              <Avatar id={follower.guild.id} name={follower.guild.name} size={40} />
              <div>
                <b dir="auto">{follower.guild.name}</b>
                <span class="soft small">{text.by({ name: userName(follower.user) })}</span>
                <Show when={follower.paused}>
                  <span class="soft small">{text.paused}</span>
                </Show>
              </div>
            </div>
            <div class={styles.buttons}>
              <Button kind="quiet" onClick={() => remove(follower)}>
                {text.remove}
              </Button>
            </div>
          </>
        )}
      </Rows>
    </div>
  );
}
