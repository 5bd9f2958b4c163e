// The console's lists of people and of bots, with search and new accounts.
import { createSignal, type JSX, Show } from "solid-js";
import { consoleCall } from "../../actions/console/console.ts";
import { loadWaysIn } from "../../actions/users/signIn.ts";
import { normalUsername } from "../../core/users/account.ts";
import { consoleFrame } from "../../i18n/console.ts";
import { consolePeople as text } from "../../i18n/consolePeople.ts";
import { me } from "../../store/users/session.ts";
import { waysIn } from "../../store/users/waysIn.ts";
import { Button } from "../../ui/Button.tsx";
import { SelectField, TextField } from "../../ui/Field.tsx";
import { createBackgroundResource } from "../../ui/loading/resource.ts";
import { navigate } from "../../ui/router.ts";
import { LinkDialog, OperatorLink } from "./PasswordLink.tsx";
import { Person, Status } from "./Person.tsx";
import { type Column, createList, Filters, FormDialog, Page, Paged, Search } from "./pieces.tsx";
import { Name, type Named, PersonField, When, Who } from "./shared.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";

interface Row extends Named {
  state: keyof typeof text.states;
  operator: boolean;
  created_at: string;
  last_seen: string | null;
  owner: Named | null;
}

const { names } = consoleFrame;
const status: Column<Row> = { title: text.status, cell: (one) => <Status of={one} /> };
const created: Column<Row> = { title: text.created, cell: (one) => <When at={one.created_at} /> };
const accounts = (args: () => object) => createList<Row>("find_accounts", "accounts", args, (last) => ({ before: last.id }));

export default function People(props: { rest: string[] }): JSX.Element {
  return (
    <Show when={props.rest[0]} keyed fallback={<PeopleList />}>
      {(id) => <Person id={id} back={["/console/people", names.people]} />}
    </Show>
  );
}

export function Bots(props: { rest: string[] }): JSX.Element {
  return (
    <Show when={props.rest[0]} keyed fallback={<BotList />}>
      {(id) => <Person id={id} back={["/console/bots", names.bots]} />}
    </Show>
  );
}

function PeopleList(): JSX.Element {
  const [query, setQuery] = createEntrySignal("console.people.query", "");
  const [only, setOnly] = createSignal("all");
  const [creating, setCreating] = createSignal(false);
  const [inviting, setInviting] = createSignal(false);
  const [made, setMade] = createSignal<{ username: string; link: string }>();
  const list = accounts(() => ({ query: query(), only: only() }));
  createBackgroundResource(() => loadWaysIn());
  return (
    <Page
      title={names.people}
      intro={text.intro}
      actions={
        <>
          <Button onClick={() => setInviting(true)}>{text.invite.title}</Button>
          <Show when={!waysIn()?.ssoOnly}>
            <Button kind="primary" icon="plus" onClick={() => setCreating(true)}>
              {text.create.title}
            </Button>
          </Show>
        </>
      }
    >
      <Filters>
        <Search label={text.search} onSearch={setQuery} />
        <SelectField label={text.show} value="all" options={Object.entries(text.filters)} onChange={(event) => setOnly(event.currentTarget.value)} />
      </Filters>
      <Paged
        label={names.people}
        list={list}
        nothing={consoleFrame.noResults}
        columns={[{ title: text.name, cell: (one) => <Who of={one} /> }, status, created, { title: text.seen, cell: (one) => (one.last_seen ? <When at={one.last_seen} /> : text.never) }]}
      />
      <Show when={inviting()}>
        <OperatorLink onClose={() => setInviting(false)} />
      </Show>
      <Show when={creating()} fallback={<Show when={made()}>{(one) => <LinkDialog name={one().username} link={one().link} onClose={() => setMade()} />}</Show>}>
        <NewPerson onMade={(one) => (setMade(one), void list.reload())} onClose={() => setCreating(false)} />
      </Show>
    </Page>
  );
}

function NewPerson(props: { onMade: (made: { username: string; link: string }) => void; onClose: () => void }): JSX.Element {
  const [name, setName] = createSignal("");
  const run = async () => props.onMade(await consoleCall("create_person", { username: normalUsername(name()) }));
  return (
    <FormDialog title={text.create.title} intro={text.create.intro} action={text.create.action} waiting={!name()} run={run} onClose={props.onClose}>
      <TextField label={text.username} hint={text.create.hint} pattern="\s*@?[A-Za-z0-9._]{2,32}\s*" autocomplete="off" autocapitalize="none" spellcheck={false} onInput={(event) => setName(event.currentTarget.value)} />
    </FormDialog>
  );
}

function BotList(): JSX.Element {
  const [query, setQuery] = createEntrySignal("console.people.query", "");
  const [creating, setCreating] = createSignal(false);
  const list = accounts(() => ({ query: query(), bots: true }));
  return (
    <Page title={names.bots} intro={text.bots.intro} actions={<Button kind="primary" icon="plus" onClick={() => setCreating(true)}>{text.bots.create}</Button>}>
      <Search label={text.bots.search} onSearch={setQuery} />
      <Paged
        label={names.bots}
        list={list}
        nothing={query() ? consoleFrame.noResults : text.bots.none}
        columns={[{ title: text.name, cell: (one) => <Who of={{ ...one, bot: true }} /> }, status, { title: text.bots.owner, cell: (one) => one.owner && <Name of={one.owner} /> }, created]}
      />
      <Show when={creating()}>
        <NewBot onClose={() => setCreating(false)} />
      </Show>
    </Page>
  );
}

function NewBot(props: { onClose: () => void }): JSX.Element {
  const [name, setName] = createSignal("");
  const [owner, setOwner] = createSignal(me().username);
  const run = async () => navigate(`/console/bots/${(await consoleCall<{ id: string }>("create_bot_for", { username: name().trim(), owner: owner() })).id}`);
  return (
    <FormDialog title={text.bots.create} intro={text.bots.createIntro} action={text.create.action} waiting={!name() || !owner()} run={run} onClose={props.onClose}>
      <TextField label={text.name} maxLength={32} autocomplete="off" onInput={(event) => setName(event.currentTarget.value)} />
      <PersonField label={text.bots.owner} value={owner()} onInput={setOwner} />
    </FormDialog>
  );
}
