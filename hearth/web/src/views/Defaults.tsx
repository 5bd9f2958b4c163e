// The settings of a community that every member meets: default notifications and the welcome channel.
import type { JSX } from "solid-js";
import { changeGuild } from "../actions/guilds.ts";
import { ChannelType, type Guild } from "../core/types.ts";
import { community } from "../i18n/community.ts";
import { channelTree, mayIn } from "../store/channels.ts";
import { SelectField } from "../ui/Field.tsx";
import { attempt, say } from "../ui/toast.tsx";
import styles from "./Settings.module.css";

const text = community.defaults;
const WRITTEN: number[] = [ChannelType.TEXT, ChannelType.ANNOUNCEMENT];

export function Defaults(props: { guild: Guild }): JSX.Element {
  /** A menu that saves at once. It shows the saved value again if the server refuses. */
  const menu = (label: string, hint: string, saved: () => string, options: () => [string, string][], change: (value: string) => Record<string, unknown>) => {
    const save = async (field: HTMLSelectElement) => {
      if (await attempt(() => changeGuild(props.guild.id, change(field.value)))) say(community.saved);
      else field.value = saved();
    };
    return <SelectField label={label} hint={hint} value={saved()} options={options()} disabled={!mayIn(props.guild.id, "MANAGE_GUILD")} onChange={(event) => void save(event.currentTarget)} />;
  };
  const channels = (): [string, string][] => {
    const seen = channelTree(props.guild.id).flatMap((branch) => branch.channels).filter((one) => WRITTEN.includes(one.type));
    const chosen = props.guild.system_channel_id;
    const hidden: [string, string][] = chosen && !seen.some((one) => one.id === chosen) ? [[chosen, text.hidden]] : [];
    return [["", text.none], ...hidden, ...seen.map((one): [string, string] => [one.id, `#${one.name}`])];
  };
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      {menu(text.channel, text.channelHint, () => props.guild.system_channel_id ?? "", channels, (id) => ({ system_channel_id: id || null }))}
      {menu(text.notifications, text.notificationsHint, () => String(props.guild.default_message_notifications), () => [["0", text.all], ["1", text.mentions]], (level) => ({ default_message_notifications: Number(level) }))}
    </section>
  );
}
