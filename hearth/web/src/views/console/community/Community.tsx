// The console's page of one community: its parts, its facts, and the steps that change all of it.
import { type Component, createSignal, type JSX, Show } from "solid-js";
import { Dynamic } from "solid-js/web";
import { consoleCall, LONG } from "../../../actions/console/console.ts";
import { bytes } from "../../../core/time/duration.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleCommunities as text } from "../../../i18n/consoleCommunities.ts";
import { Button } from "../../../ui/Button.tsx";
import { navigate } from "../../../ui/router.ts";
import { saveFile } from "../../../parts/shell/saveFile.ts";
import { say } from "../../../ui/toast.tsx";
import { InvitesOf } from "../Invites.tsx";
import { ask, Buttons, createCall, Facts, FormDialog, Loaded, Page, Part } from "../pieces.tsx";
import { AppealsOf } from "../Reports.tsx";
import { type CommunityDetails, count, Name, PersonField, When } from "../shared.tsx";
import { Authors } from "./Authors.tsx";
import { Bans } from "./Bans.tsx";
import { Expressions } from "./Expressions.tsx";
import { Members, Roles } from "./Members.tsx";
import { Messages } from "./Messages.tsx";
import { Why } from "./Why.tsx";
import { narrow } from "../../../ui/media.ts";
import { SectionTabs } from "../../settings/SectionTabs.tsx";
import { PageList } from "../../../ui/pages/PageList.tsx";

addFieldWords({ USER_IS_DISABLED: text.transfer.disabled });

type Tab = keyof typeof text.tabs;

/** `onChange` loads the facts of the community again. */
const TABS: Record<Tab, Component<{ of: CommunityDetails; onChange: () => void }>> = {
  overview: Overview,
  members: Members,
  authors: Authors,
  roles: Roles,
  bans: Bans,
  appeals: AppealsOf,
  invites: InvitesOf,
  emoji: Expressions,
  messages: Messages,
  why: Why,
};

export function OneCommunity(props: { id: string; tab?: string }): JSX.Element {
  const community = createCall<CommunityDetails>("show_guild", () => ({ guild: props.id }));
  const tabs = () => (Object.keys(TABS) as Tab[]).filter((one) => one !== "authors" || community.value()?.features.includes("IMPORTED"));
  const tab = () => tabs().find((one) => one === props.tab) ?? "overview";
  const list = consoleFrame.names.communities;
  const base = `/console/communities/${props.id}`;
  const title = () => community.value()?.name ?? text.invites.community;
  /** On a phone, the overview lists the other tabs, and each of them is a page. */
  const isSubpage = () => narrow() && tab() !== "overview";
  return (
    <Page title={isSubpage() ? text.tabs[tab()] : title()} back={isSubpage() ? [base, title()] : ["/console/communities", list]}>
      <Loaded call={community}>
        {(one) => (
          <>
            <Show when={!narrow()}>
              <SectionTabs untitled page={{ name: text.sections, sections: tabs().map((name) => ({ tab: name, name: text.tabs[name] })) }} base={base} current={tab()} />
            </Show>
            <Show when={narrow() && !isSubpage()}>
              <PageList label={text.sections} rows={tabs().slice(1).map((name) => ({ name: text.tabs[name], href: `${base}/${name}` }))} />
            </Show>
            <Dynamic component={TABS[tab()]} of={one()} onChange={community.reload} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Overview(props: { of: CommunityDetails; onChange: () => void }): JSX.Element {
  const { id: guild, name } = props.of;
  const [heir, setHeir] = createSignal<string>();
  const erase = () => ask({ ...text.erase, title: text.erase.title({ name }), run: () => consoleCall("erase_deleted_as_operator", { guild }, LONG).then(() => say(text.erase.done)) });
  const remove = () => ask({ ...text.delete, title: text.delete.title({ name }), typed: name, run: () => consoleCall("delete_guild_as_operator", { guild }, LONG).then(() => navigate("/console/communities", { replace: true })) });
  const download = () => consoleCall<{ download_url: string }>("export_guild_for_download", { guild }, LONG).then((made) => saveFile(made.download_url));
  const transfer = () => consoleCall("transfer_guild", { guild, user: heir() }).then(props.onChange);
  return (
    <>
      <Part title={text.tabs.overview}>
        <Facts
          facts={[
            [text.owner, <Name of={{ id: props.of.owner_id, username: props.of.owner }} />],
            [text.created, <When at={props.of.created_at} />],
            [text.id, guild],
            [text.tabs.members, count(props.of.members)],
            [text.channels, count(props.of.channels)],
            [text.tabs.roles, count(props.of.roles)],
            [text.files, count(props.of.files)],
            [text.storage.size, bytes(props.of.file_bytes)],
          ]}
        />
      </Part>
      <Part title={text.manage}>
        <Buttons>
          <Button onClick={() => setHeir("")}>{text.transfer.action}</Button>
          <Button onClick={() => ask({ ...text.export, title: text.export.title({ name }), harmless: true, run: download })}>{text.export.action}</Button>
          <Button onClick={erase}>{text.erase.action}</Button>
          <Button kind="bad" onClick={remove}>
            {text.delete.action}
          </Button>
        </Buttons>
      </Part>
      <Show when={heir() !== undefined}>
        <FormDialog title={text.transfer.title({ name })} intro={text.transfer.text} action={text.transfer.action} waiting={!heir()} run={transfer} onClose={() => setHeir()}>
          <PersonField label={text.transfer.to} value={heir() ?? ""} onInput={setHeir} />
        </FormDialog>
      </Show>
    </>
  );
}
