// The lower sections of a community's overview: banner, inactive channel, language and moderation.
import { type JSX, Show } from "solid-js";
import { changeGuild, setMfaLevel } from "../../actions/guilds/guilds.ts";
import { guildBannerUrl } from "../../core/api/cdn.ts";
import { ChannelType, type Guild } from "../../core/api/types.ts";
import { communitySettings as text } from "../../i18n/communitySettings.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { language } from "../../i18n/index.ts";
import { span } from "../../parts/shell/durations.ts";
import { ImagePicker } from "../../parts/messages/media/ImagePicker.tsx";
import { mayIn } from "../../store/guilds/channels.ts";
import { myId } from "../../store/users/session.ts";
import styles from "../settings/Settings.module.css";
import { channelOptions, type Options, SettingPresets, SettingSelect, SettingSwitch } from "./fields.tsx";
import { IssueUrlField } from "./IssueUrlField.tsx";

const AFK_TIMEOUTS_S = [60, 300, 900, 1800, 3600];
const TEXT_TYPES = [ChannelType.TEXT, ChannelType.ANNOUNCEMENT];
const LOCALES = [
  "ar", "bg", "cs", "da", "de", "el", "en-GB", "en-US", "es-419", "es-ES", "fi", "fr", "he", "hi", "hr", "hu", "id",
  "it", "ja", "ko", "lt", "nl", "no", "pl", "pt-BR", "ro", "ru", "sv-SE", "th", "tr", "uk", "vi", "zh-CN", "zh-TW",
];

type ChannelSetting = "afk_channel_id" | "rules_channel_id" | "public_updates_channel_id";

function localeOptions(): Options {
  const names = new Intl.DisplayNames(language, { type: "language", languageDisplay: "standard" });
  const options: Options = LOCALES.map((code) => [code, names.of(code) ?? code]);
  return options.sort(([, a], [, b]) => a.localeCompare(b, language));
}

export function MoreSettings(props: { guild: Guild }): JSX.Element {
  const save = (change: Partial<Guild>) => changeGuild(props.guild.id, change);
  const readOnly = () => !mayIn(props.guild.id, "MANAGE_GUILD");
  const hasRequiredChannels = () => props.guild.rules_channel_id && props.guild.public_updates_channel_id;
  const setFeature = (name: string, enabled: boolean) => {
    const features = (props.guild.features ?? []).filter((feature) => feature !== name);
    return save({ features: enabled ? [...features, name] : features });
  };
  const channelSelect = (setting: ChannelSetting, types: number[], label: string, hint: string) => (
    <SettingSelect
      label={label}
      hint={hint}
      value={props.guild[setting] ?? ""}
      options={channelOptions(props.guild.id, types, props.guild[setting] ?? "", dialogs.channel.none)}
      disabled={readOnly()}
      onSave={(id) => save({ [setting]: id || null })}
    />
  );
  return (
    <>
      <section class={styles.part}>
        <h2>{text.display}</h2>
        <p class="soft small">{text.bannerHint}</p>
        <ImagePicker
          label={text.banner}
          aspect={16 / 9}
          present={Boolean(props.guild.banner)}
          disabled={readOnly()}
          onChoose={(banner) => save({ banner })}
        >
          <Show when={guildBannerUrl(props.guild)}>{(url) => <img class={styles.banner} src={url()} alt="" />}</Show>
        </ImagePicker>
        <SettingSelect
          label={text.language}
          hint={text.languageHint}
          value={props.guild.preferred_locale ?? "en-US"}
          options={localeOptions()}
          disabled={readOnly()}
          onSave={(preferred_locale) => save({ preferred_locale })}
        />
        <IssueUrlField value={props.guild.issue_url} disabled={readOnly()} onSave={(issue_url) => changeGuild(props.guild.id, { issue_url })} />
      </section>
      <section class={styles.part}>
        <h2>{text.voice}</h2>
        {channelSelect("afk_channel_id", [ChannelType.VOICE], text.afkChannel, text.afkChannelHint)}
        <SettingPresets
          label={text.afkTimeout}
          value={String(props.guild.afk_timeout)}
          options={AFK_TIMEOUTS_S.map((seconds) => [String(seconds), span(seconds)])}
          disabled={readOnly() || !props.guild.afk_channel_id}
          onSave={(seconds) => save({ afk_timeout: Number(seconds) })}
        />
      </section>
      <section class={styles.part}>
        <h2>{text.moderation}</h2>
        {channelSelect("rules_channel_id", TEXT_TYPES, text.rulesChannel, text.rulesChannelHint)}
        {channelSelect("public_updates_channel_id", TEXT_TYPES, text.updatesChannel, text.updatesChannelHint)}
        <SettingSwitch
          label={text.protect}
          hint={text.protectHint}
          value={props.guild.features?.includes("COMMUNITY") ?? false}
          disabled={!mayIn(props.guild.id, "ADMINISTRATOR") || !hasRequiredChannels()}
          onSave={(enabled) => setFeature("COMMUNITY", enabled)}
        />
        <SettingSwitch
          label={text.adminPrune}
          hint={text.adminPruneHint}
          value={props.guild.features?.includes("PRUNE_REQUIRES_ADMIN") ?? false}
          disabled={props.guild.owner_id !== myId()}
          onSave={(enabled) => setFeature("PRUNE_REQUIRES_ADMIN", enabled)}
        />
        <SettingSwitch
          label={text.mfa}
          hint={text.mfaHint}
          value={props.guild.mfa_level > 0}
          disabled={props.guild.owner_id !== myId()}
          onSave={(required) => setMfaLevel(props.guild.id, Number(required))}
        />
      </section>
    </>
  );
}
