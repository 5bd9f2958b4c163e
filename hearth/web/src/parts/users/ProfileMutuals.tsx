// The friends and communities that the viewer has in common with a user.
import { type JSX, Show } from "solid-js";
import { iconUrl } from "../../core/api/cdn.ts";
import type { UserProfile } from "../../core/users/profile.ts";
import { userProfile } from "../../i18n/userProfile.ts";
import { guilds, nameIn } from "../../store/guilds/guilds.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { GradualFor } from "../../ui/Gradual.tsx";
import { Face } from "./Face.tsx";
import { goTo } from "./contact.ts";
import styles from "./Profile.module.css";
import row from "./UserButton.module.css";
import { UserButton } from "./UserButton.tsx";

const text = userProfile.card;
const STEP = 25;

export function ProfileMutuals(props: { profile: UserProfile }): JSX.Element {
  const friends = () => props.profile.mutual_friends ?? [];
  const communities = () => props.profile.mutual_guilds?.flatMap(({ id }) => guilds[id] ?? []) ?? [];
  return (
    <div class={styles.mutuals}>
      <Show when={friends().length}>
        <details>
          <summary>{text.mutualFriends({ count: friends().length })}</summary>
          <GradualFor each={friends()} step={STEP}>
            {({ id }) => (
              <UserButton id={id}>
                <Face id={id} size={24} />
                <bdi class="cut">{nameIn(undefined, id)}</bdi>
              </UserButton>
            )}
          </GradualFor>
        </details>
      </Show>
      <Show when={communities().length}>
        <details>
          <summary>{text.mutualGuilds({ count: communities().length })}</summary>
          <GradualFor each={communities()} step={STEP}>
            {(guild) => (
              <button type="button" class={row.user} onClick={() => goTo(`/channels/${guild.id}`)}>
                <Avatar id={guild.id} name={guild.name} src={iconUrl(guild)} size={24} square />
                <bdi class="cut">{guild.name}</bdi>
              </button>
            )}
          </GradualFor>
        </details>
      </Show>
    </div>
  );
}
