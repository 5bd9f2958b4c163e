// Friends, friend requests and blocked people.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { addFriendByName, befriend, openDm, unfriend } from "../../actions/users/social.ts";
import { reasonOf } from "../../core/api/refusal.ts";
import { type Relationship, RelationshipType } from "../../core/api/types.ts";
import { normalUsername } from "../../core/users/account.ts";
import { friends as text } from "../../i18n/friends.ts";
import { shell } from "../../i18n/shell.ts";
import { guildList, nameIn } from "../../store/guilds/guilds.ts";
import { relationships } from "../../store/users/relationships.ts";
import { session } from "../../store/users/session.ts";
import { statusOf, users } from "../../store/users/users.ts";
import { canCreateGuilds } from "../../store/guilds/creation.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { holdButton } from "../../ui/clicks/pending.ts";
import { Choice, TextField } from "../../ui/Field.tsx";
import { Flame } from "../../ui/Icon.tsx";
import { follow, navigate } from "../../ui/router.ts";
import { attempt, say } from "../../ui/toast.tsx";
import { WindowedList } from "../../ui/WindowedList.tsx";
import { CustomStatus } from "../../parts/users/CustomStatus.tsx";
import { openDialog } from "../../parts/shell/dialogs.ts";
import { Face } from "../../parts/users/Face.tsx";
import { showProfile } from "../../parts/users/profile.ts";
import styles from "./Friends.module.css";
import { ActiveNow } from "./ActiveNow.tsx";
import { createEntrySignal } from "../../ui/history/entries.ts";
import { type FriendsTab as Tab, friendsTabRequest } from "../../parts/shell/tabbedPages.ts";

export default function Friends(): JSX.Element {
  const [tab, setTab] = createEntrySignal<Tab>("friends.tab", "all");
  friendsTabRequest.receive(setTab);
  const [name, setName] = createSignal("");
  const [error, setError] = createSignal("");
  let page!: HTMLDivElement;
  const order = new Intl.Collator();
  const sorted = createMemo(() =>
    Object.values(relationships)
      .map((one) => ({ one, name: nameIn(undefined, one.id) }))
      .sort((a, b) => order.compare(a.name, b.name))
      .map(({ one }) => one),
  );
  const of = (...types: number[]) => sorted().filter((one) => types.includes(one.type));
  const shown = createMemo(() => {
    if (tab() === "waiting") return of(RelationshipType.INCOMING, RelationshipType.OUTGOING);
    if (tab() === "blocked") return of(RelationshipType.BLOCKED);
    const friends = of(RelationshipType.FRIEND);
    return tab() === "online" ? friends.filter((one) => statusOf(one.id) !== "offline") : friends;
  });
  const waiting = () => of(RelationshipType.INCOMING).length;
  const add = async () => {
    setError("");
    try {
      const username = normalUsername(name());
      const before = Object.values(relationships).find((one) => users[one.id]?.username === username)?.type;
      if (before === RelationshipType.OUTGOING) return void setError(text.alreadySent);
      await addFriendByName(name().trim());
      setName("");
      // A request to somebody who has sent one accepts theirs.
      say(before === RelationshipType.INCOMING ? text.accepted : text.sent);
    } catch (failure) {
      setError(reasonOf(failure));
    }
  };
  return (
    <div ref={page} class={styles.page} data-fills data-region>
      <Show when={guildList().length === 0}>
        <section class={styles.first}>
          <h2>{text.firstTitle}</h2>
          <p class="soft">{canCreateGuilds() ? text.first : text.firstJoin}</p>
          <Button kind="primary" icon="plus" onClick={() => openDialog({ kind: "add" })}>
            {canCreateGuilds() ? text.firstAction : text.firstJoinAction}
          </Button>
          <Show when={session.me?.operator}>
            <p class="soft small">{text.restore({ link: <a href="/console/backups" onClick={follow}>{text.restoreLink}</a> })}</p>
          </Show>
        </section>
      </Show>
      <ActiveNow />
      <form
        class={styles.add}
        onSubmit={(event) => {
          event.preventDefault();
          void holdButton(add());
        }}
      >
        <TextField label={text.add} placeholder={text.example} autocapitalize="none" spellcheck={false} error={error()} value={name()} onInput={(event) => setName(event.currentTarget.value)} />
        <Button type="submit" kind="primary" disabled={!name().trim()}>
          {text.send}
        </Button>
      </form>
      <Choice
        plain
        label={text.show}
        value={tab()}
        options={[["all", text.all], ["online", text.online], ["waiting", waiting() ? text.waitingCount({ count: waiting() }) : text.waiting], ["blocked", text.blocked]]}
        onChange={setTab}
      />
      <Show when={shown().length} fallback={<Nobody tab={tab()} />}>
        <WindowedList each={shown()} scroller={() => page}>
          {(one) => <Entry one={one} />}
        </WindowedList>
      </Show>
    </div>
  );
}

function Nobody(props: { tab: Tab }): JSX.Element {
  const nothing: Record<Tab, string> = {
    online: text.nobodyOnline,
    all: text.nobody,
    waiting: text.nobodyWaiting,
    blocked: text.nobodyBlocked,
  };
  return (
    <div class={styles.nobody}>
      <Flame size={48} />
      <p>{nothing[props.tab]}</p>
    </div>
  );
}

function Entry(props: { one: Relationship }): JSX.Element {
  const id = () => props.one.id;
  const type = () => props.one.type;
  const note = () => {
    if (type() === RelationshipType.INCOMING) return text.incoming;
    if (type() === RelationshipType.OUTGOING) return text.outgoing;
    if (type() === RelationshipType.BLOCKED) return text.blocked;
    return shell.status[statusOf(id())];
  };
  const open = () => attempt(async () => navigate(`/channels/@me/${await openDm([id()])}`));
  return (
    <div class={styles.entry} data-user={id()}>
      <button type="button" class={styles.who} onClick={(event) => showProfile(id(), undefined, event.currentTarget)}>
        <Face id={id()} size={40} status={type() === RelationshipType.FRIEND} />
        <span class={styles.names}>
          <span class="cut">{nameIn(undefined, id())}</span>
          <CustomStatus id={id()} otherwise={note()} />
        </span>
      </button>
      <Show when={type() === RelationshipType.FRIEND}>
        <IconButton icon="chat" label={text.message({ name: nameIn(undefined, id()) })} onClick={() => void open()} />
      </Show>
      <Show when={type() === RelationshipType.INCOMING}>
        <IconButton icon="check" label={text.accept} onClick={() => void attempt(() => befriend(id()))} />
      </Show>
      <Show when={type() !== RelationshipType.FRIEND}>
        <IconButton icon="close" label={type() === RelationshipType.BLOCKED ? text.unblock : type() === RelationshipType.OUTGOING ? text.withdraw : text.decline} onClick={() => void attempt(() => unfriend(id()))} />
      </Show>
    </div>
  );
}
