// The settings of a community that every member meets: default notifications, the welcome channel and the verification level.
import { For, type JSX } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { changeGuild } from "../../actions/guilds/guilds.ts";
import { getVerification } from "../../actions/moderation/verification.ts";
import { ChannelType, type Guild } from "../../core/api/types.ts";
import { community } from "../../i18n/community.ts";
import { verification } from "../../i18n/verification.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { loaded } from "../../ui/loaded.ts";
import { channelOptions, SettingSelect } from "./fields.tsx";
import styles from "../settings/Settings.module.css";

const text = community.defaults;
const WRITTEN: number[] = [ChannelType.TEXT, ChannelType.ANNOUNCEMENT];
/** The bit of `system_channel_flags` that turns join messages off. Imports, templates and bots can set it. */
const NO_JOIN_MESSAGES = 1;

export function Defaults(props: { guild: Guild }): JSX.Element {
  /** A menu that saves at once. It shows the saved value again if the server refuses. */
  const menu = (label: string, hint: string, saved: () => string, options: () => [string, string][], change: (value: string) => Record<string, unknown>) => {
    return <SettingSelect label={label} hint={hint} value={saved()} options={options()} disabled={!mayIn(props.guild.id, "MANAGE_GUILD")} onSave={(value) => changeGuild(props.guild.id, change(value))} />;
  };
  const flags = () => props.guild.system_channel_flags;
  const welcome = () => (flags() & NO_JOIN_MESSAGES ? "" : (props.guild.system_channel_id ?? ""));
  const choose = (id: string) => (id ? { system_channel_id: id, system_channel_flags: flags() & ~NO_JOIN_MESSAGES } : { system_channel_id: null });
  const channels = () => channelOptions(props.guild.id, WRITTEN, welcome(), text.none);
  const level = () => props.guild.verification_level ?? 0;
  const [status] = createResource(() => level() || false, () => getVerification(props.guild.id));
  const levels = (): [string, string][] => {
    const { none, low, medium, high, highest } = verification.levels;
    // Only imports, templates and bots set the level that needs a phone number.
    return [none, low, medium, high, ...(level() === 4 ? [highest] : [])].map((label, value) => [String(value), label]);
  };
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      {menu(text.channel, text.channelHint, welcome, channels, choose)}
      {menu(text.notifications, text.notificationsHint, () => String(props.guild.default_message_notifications), () => [["0", text.all], ["1", text.mentions]], (level) => ({ default_message_notifications: Number(level) }))}
      {menu(verification.label, verification.hint, () => String(level()), levels, (value) => ({ verification_level: Number(value) }))}
      <For each={level() ? loaded(status)?.skipped : []}>{(check) => <p class="small" role="status">{verification.skipped[check]}</p>}</For>
    </section>
  );
}
