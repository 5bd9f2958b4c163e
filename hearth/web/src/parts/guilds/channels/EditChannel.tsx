// Settings of a channel or category: its overview, threads, permissions and webhooks.
import { createMemo, createSignal, type JSX, Show, Suspense } from "solid-js";
import { changeChannel, voiceRegions } from "../../../actions/guilds/guilds.ts";
import { retentionOf } from "../../../actions/moderation/retention/rules.ts";
import { isForum } from "../../../core/threads/threads.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { channelSettings } from "../../../i18n/channelSettings.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { forums } from "../../../i18n/forums.ts";
import { voiceRooms } from "../../../i18n/voiceRooms.ts";
import { channelName, channels, isVoice, may } from "../../../store/guilds/channels.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Choice, SelectField, Switch, TextField } from "../../../ui/Field.tsx";
import { attempt } from "../../../ui/toast.tsx";
import type { IconName } from "../../../ui/Icon.tsx";
import styles from "./channels.module.css";
import { categoryOptions } from "./categories.ts";
import { type ChannelTab as Tab, channelTabs } from "./channelTabs.ts";
import { createPrivacyDraft } from "./privacyDraft.ts";
import { PrivacyFields } from "./PrivacyFields.tsx";
import { VoiceFields } from "./VoiceFields.tsx";
import { afterDryRun, offerSync } from "../../moderation/members/dryRun.tsx";
import { slowModes } from "../../shell/durations.ts";
import { draftOf } from "../../shell/drafts.ts";
import { EditorField } from "../../messages/editor/EditorField.tsx";
import { askToDeleteChannel } from "../../shell/questions.ts";
import { createResource } from "../../../ui/loading/resource.ts";
import { ArchiveSettings } from "../../community/archive/ArchiveSettings.tsx";
import { Presets } from "../../../ui/fields/Presets.tsx";
import { narrow } from "../../../ui/media.ts";
import { PageList } from "../../../ui/pages/PageList.tsx";
import { Overwrites } from "./Overwrites.tsx";
import { RetentionEditor } from "../../moderation/retention/RetentionEditor.tsx";
import { createThreadDraft } from "../../threads/forum/threadDraft.ts";
import { ThreadSettings } from "../../threads/forum/ThreadSettings.tsx";
import { FollowerList } from "../../webhooks/FollowerList.tsx";
import { WebhookList } from "../../webhooks/WebhookList.tsx";

const text = dialogs.channel;

const ICONS: Record<Tab, IconName> = { overview: "pencil", threads: "thread", permissions: "lock", webhooks: "link", followers: "megaphone", retention: "clock", archive: "globe" };

export function EditChannel(props: { channelId: Id; tab?: Tab; onClose: () => void }): JSX.Element {
  const channel = () => channels[props.channelId];
  // A phone starts with the list of tabs, and shows each of them as a page.
  const [chosenTab, setTab] = createSignal<Tab | undefined>(props.tab ?? (narrow() ? undefined : "overview"));
  const tab = () => chosenTab() ?? (narrow() ? undefined : "overview");
  const name = draftOf(`${props.channelId}.name`, () => channel()?.name ?? "");
  const topic = draftOf(`${props.channelId}.topic`, () => channel()?.topic ?? "");
  const slow = draftOf(`${props.channelId}.slow`, () => String(channel()?.rate_limit_per_user ?? 0));
  const previews = draftOf(`${props.channelId}.previews`, () => String(channel()?.link_previews !== false));
  const region = draftOf(`${props.channelId}.region`, () => channel()?.rtc_region ?? "");
  const nsfw = draftOf(`${props.channelId}.nsfw`, () => String(channel()?.nsfw ?? false));
  const type = draftOf(`${props.channelId}.type`, () => String(channel()?.type));
  const parent = draftOf(`${props.channelId}.parent`, () => channel()?.parent_id ?? "");
  const bitrate = draftOf(`${props.channelId}.bitrate`, () => String(channel()?.bitrate ?? 64_000));
  const videoQuality = draftOf(`${props.channelId}.video`, () => String(channel()?.video_quality_mode ?? 1));
  const encryption = draftOf(`${props.channelId}.encryption`, () => channel()?.voice_encryption ?? "preferred");
  const rooms = draftOf(`${props.channelId}.rooms`, () => String(channel()?.creates_rooms ?? false));
  const userLimit = draftOf(`${props.channelId}.limit`, () => String(channel()?.user_limit || ""));
  const guildId = channel()?.guild_id ?? "";
  const privacy = createPrivacyDraft(guildId, () => channel()?.permission_overwrites ?? []);
  const threads = createThreadDraft(props.channelId, channel);
  const [regions, setRegions] = createSignal<[string, string][]>([]);
  createResource(async () => {
    const one = channel();
    if (!one?.guild_id || !isVoice(one)) return;
    // Without the list, all other settings still work.
    const found = await voiceRegions(one.guild_id);
    setRegions(found.map(({ id, name }) => [id, name]));
  });
  const regionChoices = (): [string, string][] => {
    const saved = channel()?.rtc_region;
    const away: [string, string][] = saved && !regions().some(([id]) => id === saved) ? [[saved, `${saved} (${text.regionAway})`]] : [];
    return [["", text.automatic], ...regions(), ...away];
  };
  const category = () => channel()?.type === ChannelType.CATEGORY;
  const forum = () => isForum(channel());
  const manage = () => may(channel(), "MANAGE_CHANNELS");
  const canSetPrivacy = createMemo(() => manage() && may(channel(), "MANAGE_ROLES"));
  const tabs = () => channelTabs(channel());
  /** Send only what was changed here: somebody else may have changed the rest. */
  const apply = async () => {
    const edited = channel();
    const change = {
      ...threads.changes(),
      ...(name.changed() && { name: name().trim() }),
      ...(topic.changed() && { topic: topic().trim() || null }),
      ...(slow.changed() && { rate_limit_per_user: Number(slow()) }),
      ...(region.changed() && { rtc_region: region() || null }),
      ...(previews.changed() && { link_previews: previews() === "true" }),
      ...(nsfw.changed() && { nsfw: nsfw() === "true" }),
      ...(type.changed() && { type: Number(type()) }),
      ...(parent.changed() && { parent_id: parent() || null }),
      ...(bitrate.changed() && { bitrate: Number(bitrate()) }),
      ...(videoQuality.changed() && { video_quality_mode: Number(videoQuality()) }),
      ...(encryption.changed() && { voice_encryption: encryption() }),
      ...(rooms.changed() && { creates_rooms: rooms() === "true" }),
      ...(userLimit.changed() && { user_limit: Number(userLimit()) }),
      ...(privacy.changed() && { permission_overwrites: privacy.overwrites() }),
    };
    if (Object.keys(change).length) await changeChannel(props.channelId, change);
    for (const field of [name, topic, slow, region, previews, nsfw, type, parent, bitrate, videoQuality, encryption, rooms, userLimit, threads]) field.clear();
    props.onClose();
    const movedTo = !change.permission_overwrites && channels[change.parent_id ?? ""];
    if (edited && movedTo && may(edited, "MANAGE_ROLES")) void attempt(() => offerSync(edited, movedTo));
  };
  const save = async () => {
    if (!privacy.changed()) return apply();
    afterDryRun(guildId, { change: "overwrites", channel_id: props.channelId, permission_overwrites: privacy.overwrites() }, apply);
  };
  const canSave = () => manage() && (tab() === "overview" || (tab() === "permissions" && privacy.changed()));
  return (
    <Show when={channel()}>
      {(one) => (
        <Dialog
          wide
          keepsDraft
          title={`${category() || isVoice(one()) ? "" : "#"}${channelName(one())}`}
          onClose={props.onClose}
          onBack={narrow() && tab() ? () => setTab() : undefined}
          onSubmit={() => canSave() && void attempt(save)}
          actions={
            <Show when={canSave()}>
              <Button kind="quiet" icon="trash" onClick={() => askToDeleteChannel(one())}>
                {dialogs.delete}
              </Button>
              <span class="grow" />
              <Button type="submit" kind="primary" disabled={!name().trim()}>
                {dialogs.save}
              </Button>
            </Show>
          }
        >
          <Show when={narrow()} fallback={<Choice plain label={text.settings} value={tab() ?? "overview"} options={tabs()} onChange={setTab} />}>
            <Show when={tab()} fallback={<PageList label={text.settings} rows={tabs().map(([page, name]) => ({ name, icon: ICONS[page], open: () => setTab(page) }))} />}>
              <h3 class={styles.pageTitle}>{tabs().find(([page]) => page === tab())?.[1]}</h3>
            </Show>
          </Show>
          <Show when={tab() === "overview"} fallback={
            <Suspense>
              <Show when={tab() === "permissions"}>
                <Show when={canSetPrivacy()}>
                  <PrivacyFields draft={privacy} isCategory={category()} />
                </Show>
                <Overwrites channelId={props.channelId} expanded={!canSetPrivacy()} />
              </Show>
              <Show when={tab() === "threads"}>
                <ThreadSettings channel={one()} draft={threads} onSave={save} />
              </Show>
              <Show when={tab() === "webhooks"}>
                <WebhookList guildId={one().guild_id as Id} channelId={props.channelId} />
              </Show>
              <Show when={tab() === "retention"}>
                <RetentionEditor target={retentionOf("channel", props.channelId)} />
              </Show>
              <Show when={tab() === "archive"}>
                <ArchiveSettings channel={one()} />
              </Show>
              <Show when={tab() === "followers"}>
                <FollowerList channelId={props.channelId} />
              </Show>
            </Suspense>
          }>
            <TextField label={dialogs.name} maxlength="100" disabled={!manage()} value={name()} onInput={(event) => name.set(event.currentTarget.value)} />
            <Show when={!category()}>
              <EditorField guildId={guildId} label={forum() ? forums.guidelines : text.topic} maxLength={forum() ? 4096 : 1024} disabled={!manage()} value={topic()} onChange={topic.set} />
              <SelectField label={text.category} options={categoryOptions(guildId, one().parent_id)} disabled={!manage()} value={parent()} onChange={(event) => parent.set(event.currentTarget.value)} />
              <Presets
                label={text.slow}
                hint={forum() ? forums.settings.slowPosts : text.slowHint}
                options={slowModes(Number(slow()))}
                disabled={!manage()}
                value={slow()}
                onChange={slow.set}
              />
              <Show when={isVoice(one())}>
                <VoiceFields bitrate={bitrate} videoQuality={videoQuality} userLimit={userLimit} encryption={one().type === ChannelType.STAGE ? undefined : encryption} disabled={!manage()} />
              </Show>
              <Show when={one().type === ChannelType.VOICE && !one().temporary}>
                <Switch label={voiceRooms.createsRooms} hint={voiceRooms.lifetime} checked={rooms() === "true"} disabled={!manage()} onChange={(on) => rooms.set(String(on))} />
              </Show>
              <Show when={regions().length > 1}>
                <SelectField
                  label={text.region}
                  hint={text.regionHint}
                  options={regionChoices()}
                  disabled={!manage()}
                  value={region()}
                  onChange={(event) => region.set(event.currentTarget.value)}
                />
              </Show>
              <Switch
                label={channelSettings.ageRestricted}
                hint={channelSettings.ageRestrictedHint}
                checked={nsfw() === "true"}
                disabled={!manage()}
                onChange={(on) => nsfw.set(String(on))}
              />
              <Show when={one().type === ChannelType.TEXT || one().type === ChannelType.ANNOUNCEMENT}>
                <Switch
                  label={channelSettings.announcement}
                  hint={text.purposes.news}
                  checked={Number(type()) === ChannelType.ANNOUNCEMENT}
                  disabled={!manage()}
                  onChange={(on) => type.set(String(on ? ChannelType.ANNOUNCEMENT : ChannelType.TEXT))}
                />
              </Show>
              <Switch
                label={text.previews}
                hint={text.previewsHint}
                checked={previews() === "true"}
                disabled={!manage()}
                onChange={(on) => previews.set(String(on))}
              />
            </Show>
          </Show>
        </Dialog>
      )}
    </Show>
  );
}
