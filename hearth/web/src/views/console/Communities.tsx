// The console's list of communities, with search and new communities.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import { consoleFrame } from "../../i18n/console.ts";
import { consoleCommunities as text } from "../../i18n/consoleCommunities.ts";
import { me } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { TextField } from "../../ui/Field.tsx";
import { navigate } from "../../ui/router.ts";
import { OneCommunity } from "./community/Community.tsx";
import { DeletedCommunities } from "./DeletedCommunities.tsx";
import { createList, FormDialog, Link, Page, Paged, Search } from "./pieces.tsx";
import { type Community, count, Name, PersonField, When } from "./shared.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";

const title = consoleFrame.names.communities;

export default function Communities(props: { rest: string[] }): JSX.Element {
  return (
    <Show when={props.rest[0]} keyed fallback={<All />}>
      {(id) => <OneCommunity id={id} tab={props.rest[1]} />}
    </Show>
  );
}

function All(): JSX.Element {
  const [query, setQuery] = createEntrySignal("console.communities.query", "");
  const [creating, setCreating] = createSignal(false);
  const list = createList<Community>("find_guilds", "guilds", () => ({ query: query() }), (_, skip) => ({ skip }));
  return (
    <Page title={title} intro={text.intro} actions={<Button kind="primary" icon="plus" onClick={() => setCreating(true)}>{text.create.title}</Button>}>
      <Search label={text.search} onSearch={setQuery} />
      <Paged
        label={title}
        list={list}
        nothing={query() ? consoleFrame.noResults : text.none}
        columns={[
          { title: text.name, cell: (one) => <Link to={`communities/${one.id}`}>{one.name}</Link> },
          { title: text.owner, cell: (one) => <Name of={{ id: one.owner_id, username: one.owner }} /> },
          { title: text.created, cell: (one) => <When at={one.created_at} /> },
          { title: text.tabs.members, number: true, cell: (one) => count(one.members) },
          { title: text.channels, number: true, cell: (one) => count(one.channels) },
        ]}
      />
      <DeletedCommunities />
      <Show when={creating()}>
        <NewCommunity onClose={() => setCreating(false)} />
      </Show>
    </Page>
  );
}

function NewCommunity(props: { onClose: () => void }): JSX.Element {
  const [name, setName] = createSignal("");
  const [owner, setOwner] = createSignal(me().username);
  const run = async () => navigate(`/console/communities/${(await consoleCall<{ id: string }>("create_guild", { name: name().trim(), owner: owner() })).id}`);
  return (
    <FormDialog title={text.create.title} intro={text.create.intro} action={text.create.action} waiting={!name().trim() || !owner()} run={run} onClose={props.onClose}>
      <TextField label={text.name} maxLength={100} autocomplete="off" onInput={(event) => setName(event.currentTarget.value)} />
      <PersonField label={text.owner} value={owner()} onInput={setOwner} />
    </FormDialog>
  );
}
