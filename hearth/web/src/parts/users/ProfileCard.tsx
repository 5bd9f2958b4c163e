// The frame of a profile: banner, avatar and names. The editor's preview shares it with the real profile.
import { For, type JSX, Show } from "solid-js";
import { otherNames } from "../../core/users/profile.ts";
import type { Id } from "../../core/api/types.ts";
import { knownStatusOf } from "../../store/users/strangers.ts";
import { Avatar, hueOf } from "../../ui/Avatar.tsx";
import { CustomStatus } from "./CustomStatus.tsx";
import styles from "./Profile.module.css";
import { hasAccount } from "./rights.ts";
import { UserBadges } from "./UserBadges.tsx";

export function ProfileCard(props: {
  id: Id;
  guildId?: Id;
  name: string;
  /** Other names and pronouns. */
  subtitles: (string | null | undefined)[];
  avatar?: string;
  banner?: string;
  color?: string;
  children: JSX.Element;
}): JSX.Element {
  const status = () => (hasAccount(props.id) ? knownStatusOf(props.id) : undefined);
  return (
    <div class={styles.card} style={{ "--accent": props.color || `oklch(0.6 0.09 ${hueOf(props.id)})` }}>
      <div class={styles.banner} data-banner>
        <Show when={props.banner}>{(url) => <img src={url()} alt="" />}</Show>
      </div>
      <div class={styles.avatar}>
        <Avatar id={props.id} name={props.name} src={props.avatar} size={80} status={status()} />
      </div>
      <div class={styles.body}>
        <div>
          <div class={styles.name}>
            <h2 dir="auto">{props.name}</h2>
            <UserBadges id={props.id} guildId={props.guildId} />
          </div>
          <p class={styles.subtitles}>
            <For each={otherNames(props.name, props.subtitles)}>
              {(subtitle, index) => (
                <>
                  {index() > 0 && " · "}
                  <bdi>{subtitle}</bdi>
                </>
              )}
            </For>
          </p>
          <CustomStatus id={props.id} whole />
        </div>
        {props.children}
      </div>
    </div>
  );
}
