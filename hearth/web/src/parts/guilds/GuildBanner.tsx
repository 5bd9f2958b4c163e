// A community's banner: the start of a sidebar's channel list, or the cover above its name on a phone.
import { type JSX, Show } from "solid-js";
import { guildBannerUrl } from "../../core/api/cdn.ts";
import type { Id } from "../../core/api/types.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import styles from "./GuildBanner.module.css";

export function GuildBanner(props: { guildId: Id }): JSX.Element {
  const url = () => guildBannerUrl({ id: props.guildId, banner: guilds[props.guildId]?.banner });
  return <Show when={url()}>{(src) => <img class={styles.banner} src={src()} alt="" />}</Show>;
}
