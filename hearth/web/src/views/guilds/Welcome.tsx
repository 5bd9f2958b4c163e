// The way to a new community: one page creates it, and the next one invites people.
// "/welcome" is a step of the server's setup, "/welcome#new" is for everybody, and "/welcome#ID" shows the invite.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { firstInvite } from "../../actions/guilds/firstSteps.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import type { Guild } from "../../core/api/types.ts";
import { common } from "../../i18n/common.ts";
import { welcome as text } from "../../i18n/starter.ts";
import { InviteCode, ShareInvite } from "../../parts/guilds/sharing.tsx";
import { guilds } from "../../store/guilds/guilds.ts";
import { canCreateGuilds } from "../../store/guilds/creation.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { isLocalLink } from "../../core/messages/links.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { TextField } from "../../ui/Field.tsx";
import { loaded } from "../../ui/loaded.ts";
import { hash, navigate } from "../../ui/router.ts";
import { CallTest } from "../console/setup/CallTest.tsx";
import styles from "../console/setup/Setup.module.css";
import { Page } from "../console/setup/SetupParts.tsx";
import { Create } from "./starter/Create.tsx";
import { notLoaded } from "../../i18n/notLoaded.ts";
import { offlineNote } from "../../parts/shell/offlineNote.ts";

export default function Welcome(): JSX.Element {
  const settingUp = !/^(new|\d+)$/.test(hash());
  return (
    <Show when={/^\d+$/.test(hash())} fallback={!canCreateGuilds() ? <Restricted /> : <Create settingUp={settingUp} onCreated={(id) => navigate(`/welcome#${id}`, { replace: true })} />}>
      <Show when={guilds[hash()]} fallback={<Missing />}>
        {(guild) => <Invite guild={guild()} settingUp={settingUp} />}
      </Show>
    </Show>
  );
}

function Restricted(): JSX.Element {
  return (
    <Page title={text.title} intro={dialogs.add.restricted}>
      <Button onClick={() => navigate("/", { replace: true })}>{common.close}</Button>
    </Page>
  );
}

/** A new community's event follows the response that created it within this time. */
const ARRIVAL_MS = 5000;

/** Shown until the community has arrived, and for an address that names none of the person's communities. */
function Missing(): JSX.Element {
  const [late, setLate] = createSignal(false);
  const timer = setTimeout(() => setLate(true), ARRIVAL_MS);
  onCleanup(() => clearTimeout(timer));
  return (
    <Page title={text.invite} intro={offlineNote() ?? (late() ? notLoaded.community : common.loading)}>
      <Button onClick={() => navigate("/", { replace: true })}>{text.skip}</Button>
    </Page>
  );
}

function Invite(props: { guild: Guild; settingUp: boolean }): JSX.Element {
  const [invite, { refetch }] = createBackgroundResource(() => props.guild.system_channel_id, firstInvite);
  return (
    <Page step={props.settingUp ? 3 : undefined} title={text.invite} intro={isLocalLink(loaded(invite)?.link ?? publicOrigin()) ? text.inviteLocally : text.inviteIntro}>
      <Show when={!invite.error} fallback={[<p class="bad" role="alert">{reasonOf(invite.error)}</p>, <Button onClick={() => void refetch()}>{text.again}</Button>]}>
        <InviteCode invite={loaded(invite)} />
        <Show when={loaded(invite)?.link}>
          {(link) => (
            <>
              <TextField label={text.link} readonly value={link()} onFocus={(event) => event.currentTarget.select()} />
              <div class={styles.both}>
                <ShareInvite community={props.guild.name} link={link()} />
                <Button icon="copy" onClick={() => void copy(link())}>
                  {text.copy}
                </Button>
              </div>
            </>
          )}
        </Show>
      </Show>
      <Show when={props.settingUp}>
        <CallTest linksToSettings />
      </Show>
      <Button kind="primary" wide class={styles.long} onClick={() => navigate(`/channels/${props.guild.id}`, { replace: true })}>
        {text.open({ community: props.guild.name })}
      </Button>
    </Page>
  );
}
