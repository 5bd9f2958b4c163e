// The members page: find members by name and filters, and act on many at once.
import { createEffect, createSignal, type JSX, on, Show } from "solid-js";
import { actOn, findGuildMembers, type Query } from "../../actions/moderation/desk.ts";
import { type MembersAction, MOST_AT_ONCE } from "../../core/moderation/desk.ts";
import type { Id } from "../../core/api/types.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { desk } from "../../i18n/desk.ts";
import { Act, type Deed, reported } from "../../parts/moderation/members/Act.tsx";
import { afterDryRun } from "../../parts/moderation/members/dryRun.tsx";
import { PersonName } from "../../parts/moderation/members/PersonName.tsx";
import { givableRoles } from "../../parts/moderation/members/rights.ts";
import { lastAudit } from "../../store/moderation/audit.ts";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds, nameIn, rolesOf } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { SelectField, Switch, TextField } from "../../ui/Field.tsx";
import { calm } from "../../ui/loaded.ts";
import { below, Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import page from "../settings/Settings.module.css";
import styles from "./Members.module.css";
import { Prune } from "./Prune.tsx";
import { createRoster, type Roster } from "./roster.ts";
import { RosterList } from "./RosterList.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";

const text = desk.members;

const [HOUR_S, DAY_S] = [3600, 86_400];
/** Time between two searches while somebody types. */
const TYPING_MS = 350;

// A period is a number of seconds: positive for "in the last", negative for "over … ago".
const within = (days: number): [string, string] => [String(days * DAY_S), text.within({ count: days })];
const before = (days: number): [string, string] => [String(-days * DAY_S), text.before({ count: days })];
const PERIODS = [within(7), within(30), before(7), before(30), before(90), before(365)];
const JOINED: [string, string][] = [["0", text.anyTime], [String(HOUR_S), text.lastHour], [String(DAY_S), text.lastDay], ...PERIODS];
const ACTIVE: [string, string][] = [["0", text.anyTime], ...PERIODS];

export default function Members(props: { guildId: Id }): JSX.Element {
  const [typed, setTyped] = createEntrySignal("members.typed", "");
  const [role, setRole] = createEntrySignal("members.role", "");
  const [joined, setJoined] = createEntrySignal("members.joined", 0);
  const [active, setActive] = createEntrySignal("members.active", 0);
  const [order, setOrder] = createEntrySignal("members.order", "newest");
  const [flagged, setFlagged] = createEntrySignal("members.flagged", false);
  const [selected, setSelected] = createSignal<Id[]>([]);
  const [pruning, setPruning] = createSignal(false);
  const searched = calm(typed, TYPING_MS);
  const query = (): Query => ({
    query: searched(),
    order: order(),
    flagged: flagged(),
    ...(role() && (role() === "none" ? { without_role: true } : { role_id: role() })),
    ...(joined() && { [joined() > 0 ? "joined_after" : "joined_before"]: new Date(serverNow() - Math.abs(joined()) * 1000).toISOString() }),
    ...(active() && { [active() > 0 ? "active_days" : "inactive_days"]: Math.abs(active()) / DAY_S }),
  });
  const roster = createRoster(query, (asked) => findGuildMembers(props.guildId, asked));
  const { state } = roster;
  const shown = () => state.entries.map((entry) => entry.member.user.id).filter((id) => id !== myId());
  // An action must never reach members who are no longer on the page.
  createEffect(on(shown, (ids) => setSelected(selected().filter((id) => ids.includes(id)))));
  createEffect(
    on(lastAudit, (entry) => {
      const change = entry?.guild_id === props.guildId && entry.changes?.find((one) => one.key === "flagged");
      if (change && entry.target_id && entry.target_id !== myId()) roster.mark([entry.target_id], "flagged", change.new_value === true);
    }, { defer: true }),
  );
  const select = (ids: Id[]) => {
    if (ids.length > MOST_AT_ONCE) say(text.most({ count: MOST_AT_ONCE }));
    setSelected(ids.slice(0, MOST_AT_ONCE));
  };
  const box = (id: Id) => (
    <label class={styles.box}>
      <input
        type="checkbox"
        aria-label={text.select({ name: nameIn(props.guildId, id) })}
        disabled={id === myId() || (selected().length >= MOST_AT_ONCE && !selected().includes(id))}
        checked={selected().includes(id)}
        onChange={(event) => select(event.currentTarget.checked ? [...selected(), id] : selected().filter((one) => one !== id))}
      />
    </label>
  );
  const roles = (): [string, string][] => [["", text.anyRole], ["none", text.noRole], ...rolesOf(props.guildId).slice(0, -1).map((one): [string, string] => [one.id, one.name])];
  return (
    <div class={page.section}>
      <h1>{text.title}</h1>
      <div class={styles.filters}>
        <div class={styles.search}>
          <TextField label={text.search} type="search" maxlength="100" placeholder={text.searchHint} value={typed()} onInput={(event) => setTyped(event.currentTarget.value)} />
        </div>
        <SelectField label={text.role} value={role()} options={roles()} onChange={(event) => setRole(event.currentTarget.value)} />
        <SelectField label={text.joined} value={String(joined())} options={JOINED} onChange={(event) => setJoined(Number(event.currentTarget.value))} />
        <SelectField label={text.active} value={String(active())} options={ACTIVE} onChange={(event) => setActive(Number(event.currentTarget.value))} />
        <SelectField label={text.order} value={order()} options={[["newest", text.newest], ["oldest", text.oldest]]} onChange={(event) => setOrder(event.currentTarget.value)} />
        <div class={styles.whole}>
          <Switch label={text.flagged} hint={text.flaggedHint} checked={flagged()} onChange={setFlagged} />
        </div>
      </div>
      <div class={styles.list}>
        <div class={styles.head}>
          <label class={styles.box}>
            <input
              type="checkbox"
              aria-label={text.selectAll}
              disabled={!shown().length}
              checked={selected().length > 0 && selected().length >= Math.min(shown().length, MOST_AT_ONCE)}
              onChange={(event) => select(event.currentTarget.checked ? shown() : [])}
            />
          </label>
          <p class={styles.count} role="status">
            {state.total ? text.count({ count: state.total }) : state.busy ? "…" : state.fault ? "" : text.none}
          </p>
          <Show when={mayPrune(props.guildId)}>
            <Button kind="quiet" onClick={() => setPruning(true)}>
              {desk.prune.title}
            </Button>
          </Show>
        </div>
        <RosterList guildId={props.guildId} roster={roster} before={box} name={(id) => <PersonName guildId={props.guildId} id={id} />} />
        <Actions guildId={props.guildId} roster={roster} selected={selected()} onClear={() => setSelected([])} />
      </div>
      <Show when={pruning()}>
        <Prune guildId={props.guildId} onClose={() => setPruning(false)} onDone={roster.reload} />
      </Show>
    </div>
  );
}

/** The bar with the actions for the selected members. */
function Actions(props: { guildId: Id; roster: Roster; selected: Id[]; onClear: () => void }): JSX.Element {
  const [deed, setDeed] = createSignal<Deed | null>(null);
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const send = async (ids: Id[], action: MembersAction) => {
    const { guildId, roster } = props;
    const done = reported(guildId, await actOn(guildId, ids, action));
    if (action.action === "flag" || action.action === "unflag") roster.mark(done, "flagged", action.action === "flag");
    if (done.length) say(text.changed({ count: done.length }));
  };
  const roleItems = (action: "give_role" | "take_role"): MenuItem[] =>
    givableRoles(props.guildId).map(({ id, name }) => {
      const ids = props.selected;
      return { text: name, run: () => afterDryRun(props.guildId, { change: action, role_id: id, user_ids: ids }, () => send(ids, { action, role_id: id })) };
    });
  const items = (): MenuItem[] => [
    ...(givableRoles(props.guildId).length ? [{ text: text.giveRole, items: roleItems("give_role") }, { text: text.takeRole, items: roleItems("take_role") }] : []),
    { text: desk.act.flag, icon: "warning", run: () => void attempt(() => send(props.selected, { action: "flag" })) },
    { text: desk.act.unflag, icon: "check", run: () => void attempt(() => send(props.selected, { action: "unflag" })) },
  ];
  const button = (what: Exclude<Deed, "messages">) => <Button onClick={() => setDeed(what)}>{desk.act[what].button}</Button>;
  return (
    <>
      <Show when={props.selected.length}>
        <div class={styles.bar} role="group" aria-label={text.actions}>
          <IconButton icon="close" size={18} tip="above" label={text.clear} onClick={props.onClear} />
          <b class={styles.count}>{text.selected({ count: props.selected.length })}</b>
          <div class={page.actions}>
            <Show when={mayIn(props.guildId, "MODERATE_MEMBERS")}>{button("timeout")}</Show>
            <Show when={mayIn(props.guildId, "KICK_MEMBERS")}>{button("kick")}</Show>
            <Show when={mayIn(props.guildId, "BAN_MEMBERS")}>{button("ban")}</Show>
            <Button aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(event) => setMenu(below(event.currentTarget, true))}>
              {text.others}
            </Button>
          </div>
        </div>
      </Show>
      <Show when={menu()}>{(at) => <Menu label={text.actions} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
      <Show when={deed()} keyed>
        {(what) => <Act guildId={props.guildId} userIds={props.selected} what={what} onClose={() => setDeed(null)} onDone={props.onClear} />}
      </Show>
    </>
  );
}

function mayPrune(guildId: Id): boolean {
  if (guilds[guildId]?.features?.includes("PRUNE_REQUIRES_ADMIN")) return mayIn(guildId, "ADMINISTRATOR");
  return mayIn(guildId, "MANAGE_GUILD") && mayIn(guildId, "KICK_MEMBERS");
}
