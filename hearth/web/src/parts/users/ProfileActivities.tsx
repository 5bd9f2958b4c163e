// The activities in a profile, with their details. Their images are left out, because other hosts serve them.
import { For, type JSX, Show } from "solid-js";
import { ago } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { activities } from "../../i18n/activities.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { activitiesOf } from "../../store/users/users.ts";
import { now } from "../../store/time/clock.ts";
import { Link } from "../messages/markup/Markdown.tsx";
import styles from "./Profile.module.css";

const text = userProfile.card;

export function ProfileActivities(props: { id: Id }): JSX.Element {
  return (
    <For each={activitiesOf(props.id)}>
      {(activity) => (
        <section class={styles.box}>
          <p>{activities[activity.kind]({ name: <b dir="auto">{activity.name}</b> })}</p>
          <p class="soft">{activity.details}</p>
          <p class="soft">{activity.state}</p>
          <Show when={activity.startedMs}>
            {(started) => <p class="soft">{text.started({ time: ago(Math.min(started(), now()), now()) })}</p>}
          </Show>
          <Show when={activity.streamUrl}>{(url) => <Link url={url()}>{text.watch}</Link>}</Show>
        </section>
      )}
    </For>
  );
}
