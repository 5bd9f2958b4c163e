// Settings of a community: overview and invites here, the larger pages in files of their own.
import { type Component, createEffect, createSignal, type JSX, on, Show, Suspense } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { changeGuild, listInvites } from "../../actions/guilds/guilds.ts";
import { ownAuthority } from "../../actions/console/setup.ts";
import { iconUrl } from "../../core/api/cdn.ts";
import { inviteLink } from "../../core/console/setup.ts";
import type { Id } from "../../core/api/types.ts";
import { fold } from "../../core/text/words.ts";
import { community as text } from "../../i18n/community.ts";
import { settings } from "../../i18n/settings.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { userName } from "../../store/users/users.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Button } from "../../ui/Button.tsx";
import { TextArea, TextField } from "../../ui/Field.tsx";
import { ImagePicker } from "../../parts/messages/media/ImagePicker.tsx";
import { navigate } from "../../ui/router.ts";
import { Rows } from "../../ui/Rows.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { draftOf } from "../../parts/shell/drafts.ts";
import { MoreSettings } from "./MoreSettings.tsx";
import { Defaults } from "./Defaults.tsx";
import type { GuildTab } from "../../parts/shell/settingsPages.ts";
import styles from "../settings/Settings.module.css";
import { Transfer } from "./Transfer.tsx";
import { Placeholder } from "../../parts/shell/LoadStatus.tsx";
import { InviteRow } from "../../parts/guilds/InviteRow.tsx";
import { inviteItems } from "../../parts/guilds/guildItems.ts";
import { dialog } from "../../parts/shell/dialogs.ts";
import Roles from "./Roles.tsx";
import Automations from "./automations/Automations.tsx";
import Bots from "../bots/Bots.tsx";
import Emojis from "../messages/Emojis.tsx";
import Stickers from "../messages/Stickers.tsx";
import Rules from "../community/welcome/Rules.tsx";
import Onboarding from "../community/welcome/Onboarding.tsx";
import Greeting from "../community/welcome/Greeting.tsx";
import Vanity from "../community/welcome/Vanity.tsx";
import Sounds from "../voice/Sounds.tsx";
import { WebhookList } from "../../parts/webhooks/WebhookList.tsx";
import Authors from "../imports/Authors.tsx";
import Bridge from "../imports/bridge/Bridge.tsx";
import Listing from "../community/discovery/Listing.tsx";
import OwnTemplate from "../community/discovery/OwnTemplate.tsx";
import GuildExport from "../imports/GuildExport.tsx";
import Retention from "../moderation/Retention.tsx";
import Widget from "../community/discovery/Widget.tsx";
import Members from "../moderation/Members.tsx";
import JoinRequests from "../moderation/JoinRequests.tsx";
import Raids from "../moderation/Raids.tsx";
import Reports from "../moderation/Reports.tsx";
import Automod from "../moderation/Automod.tsx";
import Bans from "../moderation/Bans.tsx";
import Appeals from "../moderation/Appeals.tsx";
import Undo from "../moderation/Undo.tsx";
import AuditLog from "../moderation/AuditLog.tsx";

const VIEWS: Record<GuildTab, Component<{ guildId: Id }>> = {
  overview: Overview,
  roles: Roles,
  invites: Invites,
  imported: Authors,
  rules: Rules,
  onboarding: Onboarding,
  welcome: Greeting,
  emoji: Emojis,
  stickers: Stickers,
  soundboard: Sounds,
  members: Members,
  requests: JoinRequests,
  raids: Raids,
  reports: Reports,
  automod: Automod,
  bans: Bans,
  appeals: Appeals,
  undo: Undo,
  audit: AuditLog,
  automations: Automations,
  bots: Bots,
  webhooks: Webhooks,
  bridge: Bridge,
  discovery: Listing,
  template: OwnTemplate,
  widget: Widget,
  retention: Retention,
  export: GuildExport,
  transfer: Transfer,
};
const VIEWS_BY_TAB = new Map(Object.entries(VIEWS));

export default function GuildSettings(props: { guildId: Id; tab: string }): JSX.Element {
  // A mistyped address would show an empty page.
  createEffect(() => {
    if (!VIEWS_BY_TAB.has(props.tab)) navigate(`/settings/guild/${props.guildId}`, { replace: true });
  });
  return (
    <Show when={guilds[props.guildId]} fallback={<p>{text.notMember}</p>}>
      <Show when={VIEWS_BY_TAB.get(props.tab)} keyed>
        {(Section) => (
          <Suspense fallback={<Placeholder />}>
            <Section guildId={props.guildId} />
          </Suspense>
        )}
      </Show>
    </Show>
  );
}

function Webhooks(props: { guildId: Id }): JSX.Element {
  return (
    <div class={styles.section}>
      <h1>{settings.communityTabs.webhooks}</h1>
      <WebhookList guildId={props.guildId} />
    </div>
  );
}

function Overview(props: { guildId: Id }): JSX.Element {
  const guild = () => guilds[props.guildId];
  const name = draftOf(`${props.guildId}.name`, () => guild()?.name ?? "");
  const description = draftOf(`${props.guildId}.description`, () => guild()?.description ?? "");
  const can = () => mayIn(props.guildId, "MANAGE_GUILD");
  const save = async () => {
    const change = {
      ...(name.changed() && { name: name().trim() }),
      ...(description.changed() && { description: description().trim() || null }),
    };
    if (!(await attempt(() => changeGuild(props.guildId, change)))) return;
    name.clear();
    description.clear();
    say(text.saved);
  };
  return (
    <form
      class={styles.section}
      onSubmit={(event) => {
        event.preventDefault();
        void save();
      }}
    >
      <h1>{text.overview.title}</h1>
      <Show when={guild()}>
        {(one) => (
          <ImagePicker
            square
            label={text.overview.picture}
            present={one().icon !== null}
            disabled={!can()}
            onChoose={(icon) => changeGuild(props.guildId, { icon }).then(() => say(text.saved))}
          >
            <Avatar id={one().id} name={one().name} src={iconUrl(one())} size={80} square />
          </ImagePicker>
        )}
      </Show>
      <TextField label={text.overview.name} minlength="2" maxlength="100" disabled={!can()} value={name()} onInput={(event) => name.set(event.currentTarget.value)} />
      <TextArea label={text.overview.about} hint={text.overview.aboutHint} maxlength="300" disabled={!can()} value={description()} onInput={(event) => description.set(event.currentTarget.value)} />
      <div class={styles.saving}>
        <Button type="submit" kind="primary" disabled={!can() || name().trim().length < 2 || !(name.changed() || description.changed())}>
          {text.save}
        </Button>
        <Show when={name.changed() || description.changed()}>
          <span class="soft small">{text.overview.unsaved}</span>
        </Show>
      </div>
      <Show when={guild()}>{(one) => <Defaults guild={one()} />}</Show>
      <Show when={guild()}>{(one) => <MoreSettings guild={one()} />}</Show>
    </form>
  );
}

/** With more invites than this, the list has a search field. */
const MANY = 12;

function Invites(props: { guildId: Id }): JSX.Element {
  const [list, { refetch }] = createResource(() => props.guildId, listInvites);
  createEffect(on(dialog, (open) => open || void refetch(), { defer: true }));
  const [authority] = createResource(ownAuthority);
  const [query, setQuery] = createSignal("");
  const found = () => {
    const wanted = fold(query().trim());
    return (list.latest ?? []).filter((one) =>
      [one.code, `#${one.channel?.name}`, userName(one.inviter)].some((text) => fold(text).includes(wanted)),
    );
  };
  return (
    <div class={styles.section}>
      <h1>{text.invites.title}</h1>
      <Show when={inviteItems(props.guildId)[0]}>
        {(item) => (
          <div>
            <Button kind="primary" icon="plus" onClick={(event) => item().run?.(event)}>
              {text.invites.create}
            </Button>
          </div>
        )}
      </Show>
      <Suspense>
        <Vanity guildId={props.guildId} />
      </Suspense>
      <Show when={(list.latest?.length ?? 0) > MANY}>
        <TextField label={text.invites.find} type="search" value={query()} onInput={(event) => setQuery(event.currentTarget.value)} />
      </Show>
      <Rows found={list} list={found()} nothing={query() ? text.invites.notFound : text.invites.empty}>
        {(one) => <InviteRow invite={one} link={inviteLink(one.code, publicOrigin(), authority())} onRevoked={() => void refetch()} />}
      </Rows>
    </div>
  );
}
