// Roles of a community: their order, look and permissions.
import { createEffect, createMemo, createSignal, For, type JSX, on, Show } from "solid-js";
import { changeRole, createRole } from "../../actions/guilds/guilds.ts";
import { P, type Permission } from "../../core/guilds/permissions.ts";
import { changes, type Look, lookOf } from "../../core/guilds/roleDraft.ts";
import type { Id, Role } from "../../core/api/types.ts";
import { fold } from "../../core/text/words.ts";
import { community } from "../../i18n/community.ts";
import { roleSettings } from "../../i18n/roleSettings.ts";
import { sight } from "../../i18n/sight.ts";
import { afterDryRun, effectsOf } from "../../parts/moderation/members/dryRun.tsx";
import { isBelowMe } from "../../parts/moderation/members/rights.ts";
import { startViewing } from "../../parts/moderation/members/viewing.ts";
import { GROUPS, hintOf, wordsOf } from "../../parts/guilds/roles/permissionWords.ts";
import { askToDeleteRole } from "../../parts/shell/questions.ts";
import { discard, drafts, edit, tellIfDeleted } from "../../parts/guilds/roles/roleDrafts.ts";
import { mayIn, permissionsIn } from "../../store/guilds/channels.ts";
import { nameIn, rolesOf } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Choice, Switch, TextField } from "../../ui/Field.tsx";
import { hash, navigate, navigateUp } from "../../ui/router.ts";
import { attempt, say } from "../../ui/toast.tsx";
import own from "./Roles.module.css";
import { movableRoles, stepRole } from "./roles/order.ts";
import { RoleColorField } from "./roles/RoleColorField.tsx";
import { RoleIconField } from "./roles/RoleIconField.tsx";
import { RoleList } from "./roles/RoleList.tsx";
import { RoleMembers } from "./roles/RoleMembers.tsx";
import styles from "../settings/Settings.module.css";
import { narrow } from "../../ui/media.ts";
import { registerParentPage } from "../../ui/pages/subpage.ts";

const text = community.roles;

/** With more roles than this, the list has a search field. */
const MANY = 12;

type Tab = "display" | "permissions" | "members";

const TABS = (["display", "permissions", "members"] as const).map((tab): [Tab, string] => [tab, roleSettings[tab]]);

export default function Roles(props: { guildId: Id }): JSX.Element {
  const highest = () => movableRoles(props.guildId)[0]?.id ?? "";
  const [tab, setTab] = createSignal<Tab>("display");
  const [chosen, setChosen] = createSignal<Id>(/^\d+$/.test(hash()) ? hash() : highest());
  const [query, setQuery] = createSignal("");
  const listPath = `/settings/guild/${props.guildId}/roles`;
  // On a phone, a role is a page with an address of its own.
  const role = () => rolesOf(props.guildId).find(({ id }) => id === (narrow() ? hash() : chosen()));
  const subpage = createMemo(() => (narrow() ? role() : undefined));
  createEffect(on(role, (_, before) => before && tellIfDeleted(props.guildId, before.id, before.name)));
  const select = (id: Id) => {
    setChosen(id);
    if (narrow()) navigate(`${listPath}#${id}`);
  };
  const showList = () => navigateUp(listPath);
  registerParentPage(() => subpage() && { name: text.title, open: showList });
  let title!: HTMLHeadingElement;
  createEffect(on(subpage, (open) => ((!open && document.getElementById(`role-${chosen()}`)) || title).focus(), { defer: true }));
  const nameOf = (one: Role) => (one.id === props.guildId ? "@everyone" : one.name);
  const found = () => {
    const wanted = fold(query().trim());
    return rolesOf(props.guildId).filter((one) => fold(nameOf(one)).includes(wanted));
  };
  const selectAnother = () => setChosen(movableRoles(props.guildId).find(({ id }) => id !== chosen())?.id ?? "");
  const add = () => attempt(async () => {
    const created = await createRole(props.guildId, { name: text.fresh });
    setQuery("");
    setTab("display");
    select(created.id);
  });
  const heading = () => {
    const open = subpage();
    return open ? nameOf(open) : text.title;
  };
  return (
    <div class={styles.section}>
      <h1 ref={title} class={own.title} tabindex="-1">
        {heading()}
      </h1>
      <div class={own.columns}>
        <div class={own.list} hidden={Boolean(subpage())}>
          <Show when={rolesOf(props.guildId).length > MANY}>
            <TextField label={text.find} type="search" value={query()} onInput={(event) => setQuery(event.currentTarget.value)} />
          </Show>
          <RoleList guildId={props.guildId} roles={found()} selectedId={role()?.id} onSelect={select} />
          <Show when={mayIn(props.guildId, "MANAGE_ROLES")}>
            <Button icon="plus" kind={narrow() ? "primary" : "quiet"} onClick={() => void add()}>
              {text.add}
            </Button>
          </Show>
        </div>
        <Show when={role()} fallback={<p class="soft">{roleSettings.empty}</p>}>
          {(one) => <Editor guildId={props.guildId} role={one()} tab={tab()} onTab={setTab} onDeleted={narrow() ? showList : selectAnother} />}
        </Show>
      </div>
    </div>
  );
}

function Editor(props: { guildId: Id; role: Role; tab: Tab; onTab: (tab: Tab) => void; onDeleted: () => void }): JSX.Element {
  const draft = () => drafts[props.role.id];
  const look = (): Look => draft()?.look ?? lookOf(props.role);
  const set = (change: Partial<Look>) => edit(props.guildId, props.role, change);
  const everyone = () => props.role.id === props.guildId;
  const can = () => mayIn(props.guildId, "MANAGE_ROLES") && (everyone() || isBelowMe(props.guildId, props.role));
  const mine = () => permissionsIn(props.guildId, undefined, myId());
  const save = () => {
    const id = props.role.id;
    const change = changes(look(), lookOf(props.role));
    const apply = async () => {
      await changeRole(props.guildId, id, { ...change, ...(change.name === undefined ? {} : { name: change.name.trim() }) });
      discard(id);
      say(community.saved);
    };
    if (change.permissions === undefined) void attempt(apply);
    else afterDryRun(props.guildId, { change: "role", role_id: id, permissions: change.permissions }, apply);
  };
  const remove = async () => {
    const { guildId, role, onDeleted } = props;
    askToDeleteRole(guildId, role, onDeleted, await effectsOf(guildId, { change: "delete_role", role_id: role.id }));
  };
  const move = (step: number) => void stepRole(props.guildId, props.role.id, step);
  const tab = () => (everyone() ? "permissions" : props.tab);
  const [search, setSearch] = createSignal("");
  const matches = (permission: Permission) => fold(`${wordsOf(permission)} ${hintOf(permission)}`).includes(fold(search().trim()));
  return (
    <form
      class={own.form}
      onSubmit={(event) => {
        event.preventDefault();
        save();
      }}
    >
      <Show when={!can()}>
        <p class="soft">{text.readOnly}</p>
      </Show>
      <Show when={draft()?.changed}>
        <p class={own.notice} role="status">
          {draft()?.changedBy ? text.changed({ name: nameIn(props.guildId, draft()?.changedBy as Id) }) : text.changedSomebody}
        </p>
      </Show>
      <Show when={!everyone()} fallback={<p class="soft">{text.everyone}</p>}>
        <Choice plain label={roleSettings.tabs} value={tab()} options={TABS} onChange={props.onTab} />
      </Show>
      <Show when={tab() === "members" && props.role.id} keyed>
        {(roleId) => <RoleMembers guildId={props.guildId} roleId={roleId} />}
      </Show>
      <Show when={tab() === "display"}>
        <div class={own.head}>
          <TextField label={text.name} maxlength="100" disabled={!can()} value={look().name} onInput={(event) => set({ name: event.currentTarget.value })} />
          <span class={own.move} role="group" aria-label={text.order} data-repeats>
            <IconButton icon="chevron" class={own.up} label={text.higher} disabled={!can()} onClick={() => move(-1)} />
            <IconButton icon="chevron" label={text.lower} disabled={!can()} onClick={() => move(1)} />
          </span>
        </div>
        <RoleColorField guildId={props.guildId} color={look().color} disabled={!can()} onChange={(color) => set({ color })} />
        <Show when={can()}>
          <RoleIconField guildId={props.guildId} role={props.role} />
        </Show>
        <Switch label={text.hoist} hint={text.hoistHint} checked={look().hoist} disabled={!can()} onChange={(hoist) => set({ hoist })} />
        <Switch label={text.mentionable} checked={look().mentionable} disabled={!can()} onChange={(mentionable) => set({ mentionable })} />
      </Show>
      <div>
        <Button icon="eye" onClick={() => startViewing(props.guildId, { role_id: props.role.id })}>
          {sight.viewAs.thisRole}
        </Button>
      </div>
      <Show when={tab() === "permissions"}>
        <TextField label={roleSettings.searchPermissions} type="search" value={search()} onInput={(event) => setSearch(event.currentTarget.value)} />
      </Show>
      <For
        each={tab() === "permissions" && GROUPS.filter(([, list]) => list.some(matches))}
        fallback={<Show when={tab() === "permissions"}><p class="soft">{roleSettings.noPermissions}</p></Show>}
      >
        {([group, list]) => (
          <section>
            <h2>{group}</h2>
            <For each={list.filter(matches)}>
              {(permission) => (
                <Switch
                  label={wordsOf(permission)}
                  hint={hintOf(permission)}
                  checked={(look().permissions & P[permission]) !== 0n}
                  disabled={!can() || !(mine() & P[permission])}
                  onChange={(yes) => set({ permissions: yes ? look().permissions | P[permission] : look().permissions & ~P[permission] })}
                />
              )}
            </For>
          </section>
        )}
      </For>
      <Show when={can()}>
        <div class={own.foot}>
          <Show when={!everyone()}>
            <Button kind="quiet" icon="trash" onClick={() => void attempt(remove)}>
              {community.delete}
            </Button>
          </Show>
          <p class="soft small">{draft() && text.unsavedHint}</p>
          <Show when={draft()}>
            <Button kind="quiet" onClick={() => discard(props.role.id)}>
              {text.discard}
            </Button>
          </Show>
          <Button type="submit" kind="primary" disabled={!draft() || !look().name.trim()}>
            {community.save}
          </Button>
        </div>
      </Show>
    </form>
  );
}
