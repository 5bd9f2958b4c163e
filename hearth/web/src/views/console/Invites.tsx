// The invites of the whole server, and those of one community, in the console.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import { duration } from "../../core/time/duration.ts";
import type { Id } from "../../core/api/types.ts";
import { consoleFrame } from "../../i18n/console.ts";
import { consoleCommunities } from "../../i18n/consoleCommunities.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { SelectField } from "../../ui/Field.tsx";
import { ask, Buttons, type Column, createList, FormDialog, Link, type List, Page, Paged, Search } from "./pieces.tsx";
import { ChannelField, channelsOf, type CommunityDetails, count, Name, type Named, When } from "./shared.tsx";
import { Presets } from "../../ui/fields/Presets.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";
import { publicOrigin } from "../../store/shell/origins.ts";

const text = consoleCommunities.invites;
const title = consoleFrame.names.invites;

interface Invite {
  code: string;
  guild_id: Id;
  guild_name: string;
  channel_name: string;
  inviter: Named | null;
  uses: number;
  max_uses: number;
  expires_at: string | null;
}

const invites = (args: () => object) => createList<Invite>("find_invites", "invites", args, (_, skip) => ({ skip }));

function columns(list: List<Invite>, place: Column<Invite>): Column<Invite>[] {
  const revoke = (code: string) => ask({ title: text.question({ code }), text: text.text, action: text.revoke, run: () => consoleCall("delete_invite", { code }).then(list.reload) });
  return [
    { title: text.code, cell: (one) => <code>{one.code}</code> },
    place,
    { title: text.by, cell: (one) => one.inviter && <Name of={one.inviter} /> },
    { title: text.expires, cell: (one) => (one.expires_at ? <When at={one.expires_at} /> : text.never) },
    { title: text.uses, number: true, cell: (one) => (one.max_uses ? text.usesOf({ uses: one.uses, most: one.max_uses }) : count(one.uses)) },
    {
      cell: (one) => (
        <Buttons>
          <IconButton icon="copy" size={18} label={text.copy} onClick={() => void copy(`${publicOrigin()}/invite/${one.code}`)} />
          <Button onClick={() => revoke(one.code)}>{text.revoke}</Button>
        </Buttons>
      ),
    },
  ];
}

export default function Invites(): JSX.Element {
  const [query, setQuery] = createEntrySignal("console.invites.query", "");
  const list = invites(() => ({ query: query() }));
  const place: Column<Invite> = { title: text.community, cell: (one) => <Link to={`communities/${one.guild_id}/invites`}>{one.guild_name}</Link> };
  return (
    <Page title={title} intro={text.intro} actions={<Link to="communities">{text.chooseCommunity}</Link>}>
      <Search label={text.search} onSearch={setQuery} />
      <Paged label={title} list={list} nothing={query() ? consoleFrame.noResults : text.none} columns={columns(list, place)} />
    </Page>
  );
}

export function InvitesOf(props: { of: CommunityDetails }): JSX.Element {
  const guild_id = props.of.id;
  const [creating, setCreating] = createSignal(false);
  const list = invites(() => ({ guild_id }));
  return (
    <>
      <Buttons>
        <Button icon="plus" disabled={!channelsOf(props.of).length} onClick={() => setCreating(true)}>
          {text.create}
        </Button>
      </Buttons>
      <Paged label={title} list={list} nothing={text.none} columns={columns(list, { title: consoleCommunities.channel, cell: (one) => `#${one.channel_name}` })} />
      <Show when={creating()}>
        <NewInvite of={props.of} onDone={list.reload} onClose={() => setCreating(false)} />
      </Show>
    </>
  );
}

const DAY_S = 86_400;
const AGES = [3600, DAY_S, 7 * DAY_S, 30 * DAY_S, 0].map((seconds): [string, string] => [String(seconds), seconds ? duration(seconds) : text.never]);
const USES = [0, 1, 5, 10, 25, 50, 100].map((uses): [string, string] => [String(uses), uses ? count(uses) : text.noLimit]);

function NewInvite(props: { of: CommunityDetails; onDone: () => void; onClose: () => void }): JSX.Element {
  const [channel, setChannel] = createSignal(channelsOf(props.of)[0]?.id ?? "");
  const [age, setAge] = createSignal(DAY_S);
  const [uses, setUses] = createSignal(0);
  const run = () => consoleCall("create_invite", { channel: channel(), max_age: age(), max_uses: uses() }).then(props.onDone);
  return (
    <FormDialog title={text.create} action={consoleCommunities.create.action} run={run} onClose={props.onClose}>
      <ChannelField of={props.of} value={channel()} onChange={setChannel} />
      <Presets label={text.after} value={String(age())} options={AGES} onChange={(value) => setAge(Number(value))} />
      <SelectField label={text.most} value="0" options={USES} onChange={(event) => setUses(Number(event.currentTarget.value))} />
    </FormDialog>
  );
}
