// A community as people see it in Discover.
import { type JSX, Show } from "solid-js";
import type { Listed } from "../../../actions/community/outside.ts";
import { iconUrl } from "../../../core/api/cdn.ts";
import { outside } from "../../../i18n/discovery.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import styles from "./outside.module.css";

const text = outside.discover;

export function ListedCard(props: { guild: Listed; children?: JSX.Element }): JSX.Element {
  return (
    <div class={styles.card}>
      <Show when={props.guild.banner}>{(hash) => <img class={styles.banner} src={`/cdn/banners/${props.guild.id}/${hash()}.webp?size=512`} alt="" loading="lazy" />}</Show>
      <div class={styles.name}>
        <Avatar id={props.guild.id} name={props.guild.name} src={iconUrl(props.guild)} size={48} square />
        <h3 dir="auto">{props.guild.name}</h3>
      </div>
      <Show when={props.guild.description}>
        <p class="soft" dir="auto">
          {props.guild.description}
        </p>
      </Show>
      <footer>
        <span class="soft small">
          {text.members({ count: props.guild.approximate_member_count })}
          <Show when={props.guild.approximate_presence_count}>{(count) => <>{` · ${text.online({ count: count() })}`}</>}</Show>
        </span>
        {props.children}
      </footer>
    </div>
  );
}
