// The panel for a person: what the moderators of a community know of them, and what they can do.
import { createEffect, createMemo, createSignal, type JSX, Match, on, Show, Switch } from "solid-js";
import { loadStatuses } from "../../../actions/guilds/members.ts";
import { createResource } from "../../../ui/loading/resource.ts";
import { actOn, lastMessages, lookUpPerson } from "../../../actions/moderation/desk.ts";
import { unban } from "../../../actions/guilds/guilds.ts";
import type { Person as Found } from "../../../core/moderation/desk.ts";
import { createdMs } from "../../../core/api/snowflake.ts";
import { longDate, stamp } from "../../../core/time/time.ts";
import type { Id } from "../../../core/api/types.ts";
import { desk } from "../../../i18n/desk.ts";
import { lastAudit } from "../../../store/moderation/audit.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import { memberOf, nameIn, rolesOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { today } from "../../../store/time/clock.ts";
import { users } from "../../../store/users/users.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Choice } from "../../../ui/Field.tsx";
import { calm, loaded } from "../../../ui/loaded.ts";
import { attempt } from "../../../ui/toast.tsx";
import { Face } from "../../users/Face.tsx";
import { Act, type Deed, reported } from "./Act.tsx";
import styles from "./desk.module.css";
import { History, Messages, Notes } from "./PersonLists.tsx";
import { PersonName } from "./PersonName.tsx";
import { rankOf } from "./rights.ts";
import { isFormerGuest } from "../../users/rights.ts";
import { Signals } from "./Signals.tsx";
import { daysAgo, listed } from "./words.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";

const text = desk.person;

/** One action causes several events. Those within this time load the panel once. */
const CALM_MS = 250;

type Tab = "messages" | "actions" | "notes";

export function Person(props: { guildId: Id; userId: Id; onClose: () => void }): JSX.Element {
  const { guildId, userId } = props;
  const [found, { refetch }] = createResource(() => lookUpPerson(guildId, userId));
  const [messages, { refetch: refetchMessages }] = createResource(() => lastMessages(guildId, userId));
  loadStatuses(() => guildId, () => [userId]);
  const [tab, setTab] = createSignal<Tab>("messages");
  const [deed, setDeed] = createSignal<Deed | null>(null);
  const person = () => loaded(found);
  const isMember = createMemo(() => memberOf(guildId, userId) !== undefined);
  const [changes, setChanges] = createSignal(0);
  const reload = () => void setChanges(changes() + 1);
  createEffect(on(calm(changes, CALM_MS), () => void Promise.allSettled([refetch(), refetchMessages()]), { defer: true }));
  // An undo, and actions of other moderators, arrive as events.
  createEffect(on(isMember, reload, { defer: true }));
  createEffect(on(lastAudit, (entry) => entry?.guild_id === guildId && entry.target_id === userId && reload(), { defer: true }));

  const other = userId !== myId();
  const isReachable = () => !isFormerGuest(guildId, userId) || person()?.banned;
  const below = () => other && isReachable() && (!isMember() || rankOf(guildId, myId()) > rankOf(guildId, userId));
  const flagged = () => person()?.signals.includes("flagged") ?? false;
  const flag = () => attempt(async () => reported(guildId, await actOn(guildId, [userId], { action: flagged() ? "unflag" : "flag" }))).then(() => refetch());
  const tabs = (): [Tab, string][] => {
    const count = person()?.notes?.length;
    return [["messages", text.messages], ["actions", text.actions], ["notes", count ? text.notesCount({ count }) : text.notes]];
  };
  // A new array would replace the radio buttons, and the focus with them.
  const steadyTabs = createMemo(tabs, undefined, { equals: (a, b) => a.join() === b.join() });
  return (
    <>
      <Dialog wide title={nameIn(guildId, userId)} onClose={props.onClose}>
        <div class={styles.who}>
          <Face id={userId} guildId={guildId} size={48} status />
          <div class="grow">
            <p class={styles.marks}>
              <span>{users[userId]?.username}</span>
              <Show when={person()}>{(one) => <Signals guildId={guildId} id={userId} signals={one().signals} banned={one().banned} />}</Show>
            </p>
            <p class="soft small">{userId}</p>
          </div>
        </div>
        <LoadError of={found} />
        <Facts guildId={guildId} userId={userId} person={person()} />
        <div class={styles.deeds}>
          <Show when={isMember() && below() && mayIn(guildId, "MODERATE_MEMBERS")}>
            <Button icon="clock" onClick={() => setDeed("timeout")}>{desk.act.timeout.button}</Button>
          </Show>
          <Show when={isMember() && below() && mayIn(guildId, "KICK_MEMBERS")}>
            <Button icon="logout" onClick={() => setDeed("kick")}>{desk.act.kick.button}</Button>
          </Show>
          <Show when={below() && mayIn(guildId, "BAN_MEMBERS")}>
            <Button icon="ban" onClick={() => (person()?.banned ? void attempt(() => unban(guildId, userId)).then(() => refetch()) : setDeed("ban"))}>
              {person()?.banned ? desk.act.unban : desk.act.ban.button}
            </Button>
          </Show>
          <Show when={other && mayIn(guildId, "MANAGE_MESSAGES")}>
            <Button icon="trash" onClick={() => setDeed("messages")}>{desk.act.messages.button}</Button>
          </Show>
          <Show when={other}>
            <Button icon="warning" onClick={() => void flag()}>{flagged() ? desk.act.unflag : desk.act.flag}</Button>
          </Show>
        </div>
        <Choice plain label={text.show} value={tab()} options={steadyTabs()} onChange={setTab} />
        <div class={styles.tab}>
          <Switch>
            <Match when={tab() === "messages"}>
              <Messages found={messages} onJump={props.onClose} />
            </Match>
            <Match when={tab() === "actions" && person()}>{(one) => <History guildId={guildId} entries={one().actions} />}</Match>
            <Match when={tab() === "notes" && person()}>{(one) => <Notes guildId={guildId} userId={userId} notes={one().notes} onChanged={refetch} />}</Match>
          </Switch>
        </div>
      </Dialog>
      <Show when={deed()} keyed>
        {(what) => <Act guildId={guildId} userIds={[userId]} what={what} onClose={() => setDeed(null)} onDone={reload} />}
      </Show>
    </>
  );
}

function Facts(props: { guildId: Id; userId: Id; person: Found | undefined }): JSX.Element {
  const member = () => memberOf(props.guildId, props.userId);
  const held = () => rolesOf(props.guildId).filter((role) => member()?.roles.includes(role.id));
  const invite = () => {
    const { code, inviter_id } = props.person?.invite ?? {};
    const name = inviter_id && <PersonName guildId={props.guildId} id={inviter_id} />;
    return name ? (code ? text.inviteBy({ code, name }) : text.inviteFrom({ name })) : (code ?? text.unknown);
  };
  const Fact = (fact: { name: string; children: JSX.Element }) => (
    <div>
      <dt>{fact.name}</dt>
      <dd>{props.person ? fact.children : "…"}</dd>
    </div>
  );
  return (
    <dl class={styles.facts}>
      <Fact name={text.created}>{longDate(createdMs(props.userId))}</Fact>
      <Show when={member()?.joined_at}>
        {(joined) => (
          <>
            <Fact name={text.joined}>{stamp(Date.parse(joined()), today())}</Fact>
            <Fact name={text.active}>{props.person?.last_active ? daysAgo(props.person.last_active) : text.unknown}</Fact>
          </>
        )}
      </Show>
      <Fact name={text.invite}>{invite()}</Fact>
      <Show when={held().length}>
        <Fact name={text.roles}>{listed(held().map((role) => role.name))}</Fact>
      </Show>
      <Show when={props.person?.former_names.length}>
        <Fact name={text.formerNames}>{props.person?.former_names.map((one) => one.name).join(", ")}</Fact>
      </Show>
    </dl>
  );
}
