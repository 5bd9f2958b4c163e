// The members and roles of a community, in the console.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { consoleCall } from "../../../actions/console/console.ts";
import { P } from "../../../core/guilds/permissions.ts";
import type { Id, Role } from "../../../core/api/types.ts";
import { normalUsername } from "../../../core/users/account.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleCommunities as text } from "../../../i18n/consoleCommunities.ts";
import { consolePeople } from "../../../i18n/consolePeople.ts";
import { GROUPS, wordsOf } from "../../../parts/guilds/roles/permissionWords.ts";
import { Button } from "../../../ui/Button.tsx";
import { Switch, TextField } from "../../../ui/Field.tsx";
import { calm } from "../../../ui/loaded.ts";
import { Buttons, createCall, createList, createLoad, Filters, FormDialog, Loaded, Paged, Search, Table, Tag } from "../pieces.tsx";
import { type CommunityDetails, type Named, PersonField, SUGGEST_MS, When, Who } from "../shared.tsx";
import { BanDialog } from "./Bans.tsx";
import { createEntrySignal } from "../../../ui/history/entries.ts";

const words = text.members;

interface Member {
  user: Named;
  nick: string | null;
  roles: Id[];
  joined_at: string;
}

const rolesOf = (guild: Id) => createCall<{ roles: Role[] }>("list_roles_as_operator", () => ({ guild }));
const ranked = (roles: Role[] = []) => roles.toSorted((a, b) => b.position - a.position);

export function Members(props: { of: CommunityDetails; onChange: () => void }): JSX.Element {
  const guild = props.of.id;
  const [query, setQuery] = createEntrySignal("console.members.query", "");
  const [adding, setAdding] = createSignal(false);
  const [edited, setEdited] = createSignal<Member>();
  const [banned, setBanned] = createSignal<Named>();
  const list = createList<Member>("list_members_as_operator", "members", () => ({ guild, query: query() }), (last) => ({ after: last.user.id }));
  const roles = rolesOf(guild);
  const changed = () => (void list.reload(), props.onChange());
  const held = (one: Member) => ranked(roles.value()?.roles).filter((role) => one.roles.includes(role.id)).map((role) => role.name).join(", ");
  const isOwner = (one: Member) => one.user.id === props.of.owner_id;
  return (
    <>
      <Filters>
        <Search label={words.search} onSearch={setQuery} />
        <Button icon="plus" onClick={() => setAdding(true)}>
          {words.add}
        </Button>
      </Filters>
      <Paged
        label={text.tabs.members}
        list={list}
        nothing={consoleFrame.noResults}
        columns={[
          { title: text.name, cell: (one) => <Who of={one.user} nick={one.nick} /> },
          { title: text.tabs.roles, cell: (one) => (isOwner(one) ? <><Tag>{text.owner}</Tag> {held(one)}</> : held(one) || undefined) },
          { title: words.joined, cell: (one) => <When at={one.joined_at} /> },
          {
            cell: (one) => (
              <Buttons>
                <Show when={!isOwner(one)}>
                  <Button onClick={() => setBanned(one.user)}>{text.bans.action}</Button>
                </Show>
                <Button aria-label={words.rolesOf({ name: one.user.username })} onClick={() => setEdited(one)}>
                  {words.roles}
                </Button>
              </Buttons>
            ),
          },
        ]}
      />
      <Show when={adding()}>
        <NewMember guild={guild} onDone={changed} onClose={() => setAdding(false)} />
      </Show>
      <Show when={edited()} keyed>
        {(one) => <RolesDialog guild={guild} member={one} roles={ranked(roles.value()?.roles)} onClose={() => (setEdited(), void list.reload())} />}
      </Show>
      <Show when={banned()} keyed>
        {(user) => <BanDialog guild={guild} user={user} onDone={changed} onClose={() => setBanned()} />}
      </Show>
    </>
  );
}

function NewMember(props: { guild: Id; onDone: () => void; onClose: () => void }): JSX.Element {
  const [user, setUser] = createSignal("");
  const [permissions, setPermissions] = createSignal("");
  const bots = createLoad(calm(user, SUGGEST_MS), async (query) => (query ? (await consoleCall<{ accounts: Named[] }>("find_accounts", { query, bots: true, limit: 2 })).accounts : []));
  const isBot = () => bots.value()?.some((one) => [one.id, one.username.toLowerCase()].includes(normalUsername(user())));
  const run = () => consoleCall("add_member", { guild: props.guild, user: user(), permissions: isBot() ? Number(permissions()) : 0 }).then(props.onDone);
  return (
    <FormDialog title={words.add} intro={words.addIntro} action={words.addAction} waiting={!user()} run={run} onClose={props.onClose}>
      <PersonField label={consolePeople.person} value={user()} onInput={setUser} />
      <Show when={isBot()}>
        <TextField label={words.permissions} hint={words.permissionsHint} inputmode="numeric" pattern="\s*\d{0,16}\s*" autocomplete="off" value={permissions()} onInput={(event) => setPermissions(event.currentTarget.value)} />
      </Show>
    </FormDialog>
  );
}

function RolesDialog(props: { guild: Id; member: Member; roles: Role[]; onClose: () => void }): JSX.Element {
  const { guild, member } = props;
  const givable = () => props.roles.filter((role) => role.id !== guild && !role.managed);
  const had = new Set(member.roles);
  const [wanted, setWanted] = createStore<Record<Id, boolean>>(Object.fromEntries(member.roles.map((id) => [id, true])));
  const run = async () => {
    for (const { id } of givable().filter((role) => had.has(role.id) !== Boolean(wanted[role.id]))) {
      await consoleCall(wanted[id] ? "grant_role" : "revoke_role", { guild, user: member.user.id, role: id });
      if (!had.delete(id)) had.add(id);
    }
  };
  return (
    <FormDialog title={words.rolesOf({ name: member.user.username })} action={words.save} waiting={!givable().length} run={run} onClose={props.onClose}>
      <For each={givable()} fallback={<p class="soft">{words.noRoles}</p>}>
        {(role) => <Switch label={role.name} checked={wanted[role.id] ?? false} onChange={(on) => setWanted(role.id, on)} />}
      </For>
    </FormDialog>
  );
}

function permissionsOf(role: Role): string {
  const names = GROUPS.flatMap(([, some]) => some).filter((name) => BigInt(role.permissions) & P[name]);
  return (names.includes("ADMINISTRATOR") ? ["ADMINISTRATOR" as const] : names).map(wordsOf).join(", ") || text.roles.none;
}

export function Roles(props: { of: CommunityDetails }): JSX.Element {
  const roles = rolesOf(props.of.id);
  return (
    <>
      <p class="soft">{text.roles.intro}</p>
      <Loaded call={roles}>
        {(got) => (
          <Table
            label={text.tabs.roles}
            rows={ranked(got().roles)}
            nothing={words.noRoles}
            columns={[
              { title: text.name, cell: (one) => <b>{one.name}</b> },
              { title: text.roles.permissions, cell: (one) => <span class="small">{permissionsOf(one)}</span> },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}
