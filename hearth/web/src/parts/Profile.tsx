// The profile of a person, beside the clicked name: who they are, their roles, and what you can do.
import { createResource, createSignal, For, type JSX, lazy, onCleanup, onMount, Show, Suspense } from "solid-js";
import { giveRole } from "../actions/guilds.ts";
import { befriend, block, openDm, profileOf, unfriend } from "../actions/social.ts";
import { createdMs } from "../core/snowflake.ts";
import { longDate } from "../core/time.ts";
import { type Id, RelationshipType } from "../core/types.ts";
import { common } from "../i18n/common.ts";
import { locale } from "../i18n/index.ts";
import { people } from "../i18n/people.ts";
import { friends } from "../i18n/friends.ts";
import { profile as text } from "../i18n/profile.ts";
import { mayIn } from "../store/channels.ts";
import { guilds, memberOf, nameIn, rolesOf } from "../store/guilds.ts";
import { nicknameOf, relationships } from "../store/relationships.ts";
import { myId } from "../store/session.ts";
import { isDeleted, userName, users } from "../store/users.ts";
import { isHeard } from "../store/voice.ts";
import { putBeside } from "../ui/beside.ts";
import { Button, IconButton } from "../ui/Button.tsx";
import { below, Menu, type MenuItem, type Spot } from "../ui/Menu.tsx";
import { navigate } from "../ui/router.ts";
import { attempt, say } from "../ui/toast.tsx";
import { commandHooks } from "./commands/hooks.ts";
import { CustomStatus } from "./CustomStatus.tsx";
import { afterDryRun } from "./desk/dryRun.tsx";
import { givableRoles, isModerator, rankOf } from "./desk/rights.ts";
import { openDialog } from "./dialogs.ts";
import { Face } from "./Face.tsx";
import { Markdown } from "./Markdown.tsx";
import styles from "./Profile.module.css";
import { hideProfile, type Shown } from "./profile.ts";
import { ProfileNote } from "./ProfileNote.tsx";

const BotCard = lazy(() => import("./bots/BotCard.tsx"));
const ImportedCard = lazy(() => import("./claims/ImportedCard.tsx"));
const VoiceCard = lazy(() => import("./VoiceCard.tsx"));

export default function Profile(props: { shown: Shown }): JSX.Element {
  const { id, guildId, beside } = props.shown;
  const [menu, setMenu] = createSignal<Spot | null>(null);
  /** An imported author has a name and a picture, and nothing else. */
  const imported = users[id]?.imported;
  const [profile] = createResource(async () => {
    try {
      return imported ? null : await profileOf(id);
    } catch {
      return null;
    }
  });
  let panel!: HTMLDivElement;
  const before = document.activeElement as HTMLElement | null;
  const own = id === myId();
  const user = () => users[id];
  const member = () => memberOf(guildId, id);
  const relation = () => relationships[id]?.type;

  onMount(() => {
    const place = () => putBeside(panel, beside, "right");
    panel.showPopover();
    place();
    // The profile grows when the server's reply arrives.
    const grown = new ResizeObserver(place);
    grown.observe(panel);
    onCleanup(() => grown.disconnect());
    panel.focus();
  });
  const outside = (event: PointerEvent) => {
    if (!panel.contains(event.target as Node) && !menu()) hideProfile();
  };
  addEventListener("pointerdown", outside, true);
  onCleanup(() => {
    removeEventListener("pointerdown", outside, true);
    if (panel.contains(document.activeElement) || document.activeElement === document.body) before?.focus();
  });

  const message = () =>
    attempt(async () => {
      const channelId = await openDm([id]);
      hideProfile();
      navigate(`/channels/@me/${channelId}`);
    });
  const outranked = () => guildId !== undefined && rankOf(guildId, myId()) > rankOf(guildId, id);
  const moderate = (what: "kick" | "ban" | "timeout" | "rename") => {
    hideProfile();
    openDialog({ kind: "moderate", guildId: guildId as Id, userId: id, what });
  };
  const open = (kind: "person" | "access") => {
    hideProfile();
    openDialog({ kind, guildId: guildId as Id, userId: id });
  };
  const items = (): MenuItem[] => {
    const list: MenuItem[] = [];
    if (imported || isDeleted(users[id])) return list;
    // The profile would cover the answer.
    list.push(...(commandHooks()?.menu(2, id, hideProfile) ?? []));
    const type = relation();
    if (!own && !user()?.bot) {
      if (type === RelationshipType.FRIEND) {
        const name = () => {
          hideProfile();
          openDialog({ kind: "friend", userId: id });
        };
        list.push({ text: people.nickname.action, icon: "pencil", run: name });
        list.push({ text: text.remove, icon: "close", run: () => void attempt(() => unfriend(id)) });
      }
      if (type === undefined || type === RelationshipType.INCOMING) {
        list.push({
          text: type ? text.accept : text.add,
          icon: "user",
          run: () => void attempt(() => befriend(id)).then((done) => done && !type && say(friends.sent)),
        });
      }
      if (type === RelationshipType.BLOCKED) list.push({ text: friends.unblock, icon: "check", run: () => void attempt(() => unfriend(id)) });
      else list.push({ text: text.block, icon: "ban", run: () => void attempt(() => block(id)) });
    }
    if (guildId && member()) {
      const report = () => {
        hideProfile();
        openDialog({ kind: "report", guildId, userId: id });
      };
      if (!own) list.push({ text: text.report, icon: "warning", run: report });
      const nick = own ? mayIn(guildId, "CHANGE_NICKNAME") : mayIn(guildId, "MANAGE_NICKNAMES") && outranked();
      if (nick) list.push({ text: text.nickname, icon: "pencil", apart: true, run: () => moderate("rename") });
      if (!own && outranked()) {
        if (mayIn(guildId, "MODERATE_MEMBERS")) list.push({ text: text.timeout, icon: "clock", run: () => moderate("timeout") });
        if (mayIn(guildId, "KICK_MEMBERS")) list.push({ text: text.kick, icon: "logout", bad: true, run: () => moderate("kick") });
        if (mayIn(guildId, "BAN_MEMBERS")) list.push({ text: text.ban, icon: "shield", bad: true, run: () => moderate("ban") });
      }
    }
    return list;
  };
  const rolesHeld = () => (guildId ? rolesOf(guildId).filter((role) => member()?.roles.includes(role.id)) : []);
  const givable = () => (guildId ? givableRoles(guildId) : []);
  const [giving, setGiving] = createSignal<Spot | null>(null);
  const roleItems = (): MenuItem[] =>
    givable().map((role) => {
      const has = member()?.roles.includes(role.id) ?? false;
      const run = () => afterDryRun(guildId as Id, { change: has ? "take_role" : "give_role", role_id: role.id, user_ids: [id] }, () => giveRole(guildId as Id, id, role.id, !has));
      return { text: role.name, checked: has, run };
    });
  const timedOut = () => {
    const until = member()?.communication_disabled_until;
    return until && Date.parse(until) > Date.now() ? new Date(until) : null;
  };

  return (
    <div
      ref={panel}
      popover="manual"
      role="dialog"
      aria-label={text.label({ name: nameIn(guildId, id) })}
      tabindex="-1"
      class={styles.profile}
      onKeyDown={(event) => {
        if (event.key === "Escape") {
          event.stopPropagation();
          hideProfile();
        }
      }}
    >
      <div class={styles.head}>
        <Face id={id} guildId={guildId} size={72} status={!imported} />
        <div class={styles.buttons}>
          <Show when={items().length}>
            <IconButton icon="dots" label={text.more} aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(event) => setMenu(below(event.currentTarget, true))} />
          </Show>
          <IconButton icon="close" label={common.close} onClick={hideProfile} />
        </div>
      </div>
      <div class={styles.body}>
        <div>
          <h2>{nameIn(guildId, id)}</h2>
          <p class="soft">
            {user()?.username ?? text.unknown}
            <Show when={nameIn(guildId, id) !== userName(user())}> · {userName(user())}</Show>
            <Show when={guildId && nicknameOf(id)}>{(name) => ` · ${name()}`}</Show>
            <Show when={profile()?.user_profile?.pronouns}>{(text) => ` · ${text()}`}</Show>
          </p>
          <CustomStatus id={id} whole />
        </div>
        <Show when={timedOut()}>{(until) => <p class={styles.warn}>{text.timedOut({ date: until().toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" }) })}</p>}</Show>
        <Show when={profile()?.user_profile?.bio || profile()?.user.bio}>{(bio) => <Markdown text={bio()} guildId={guildId} />}</Show>
        <Show when={imported}>
          <Suspense>
            <ImportedCard id={id} guildId={guildId} />
          </Suspense>
        </Show>
        <Show when={guildId && !imported && (rolesHeld().length || givable().length)}>
          <section>
            <h3>{text.roles}</h3>
            <ul class={styles.roles}>
              <For each={rolesHeld()}>
                {(role) => (
                  <li style={{ "--role": role.color ? `#${role.color.toString(16).padStart(6, "0")}` : "var(--faint)" }}>{role.name}</li>
                )}
              </For>
              <Show when={givable().length}>
                <li class={styles.give}>
                  <IconButton icon="plus" size={16} label={text.giveRoles} aria-haspopup="menu" aria-expanded={giving() !== null} onClick={(event) => setGiving(below(event.currentTarget))} />
                </li>
              </Show>
            </ul>
          </section>
        </Show>
        <Show when={user()?.bot && member()}>
          <Suspense>
            <BotCard id={id} guildId={guildId as Id} />
          </Suspense>
        </Show>
        <Show when={isHeard(guildId, id)}>
          <Suspense>
            <VoiceCard id={id} guildId={guildId} />
          </Suspense>
        </Show>
        <section hidden={imported}>
          <h3>{text.since}</h3>
          <p>
            {text.onServer({ date: longDate(createdMs(id)), place: <span class="soft">{text.thisServer}</span> })}
          </p>
          <Show when={guildId && member()?.joined_at}>
            {(joined) => (
              <p>
                {text.onServer({ date: longDate(Date.parse(joined())), place: <span class="soft">{text.inCommunity({ name: guilds[guildId as Id]?.name ?? "" })}</span> })}
              </p>
            )}
          </Show>
        </section>
        <Show when={guildId && !imported}>
          <div class={styles.desk}>
            {/* The client knows only some members of a large community. */}
            <Show when={member() || guilds[guildId as Id]?.large}>
              <Button icon="key" onClick={() => open("access")}>
                {text.access({ name: nameIn(guildId, id) })}
              </Button>
            </Show>
            <Show when={!own && isModerator(guildId)}>
              <Button icon="shield" onClick={() => open("person")}>
                {text.moderate}
              </Button>
            </Show>
          </div>
        </Show>
        <Show when={!own && !imported}>
          <ProfileNote id={id} />
        </Show>
        <Show when={!own && !imported && !isDeleted(users[id]) && !user()?.bot && relation() !== RelationshipType.BLOCKED}>
          <Button kind="primary" wide icon="mail" onClick={() => void message()}>
            {text.message}
          </Button>
        </Show>
        <Show when={own}>
          <Button wide onClick={() => { hideProfile(); navigate("/settings"); }}>
            {text.edit}
          </Button>
        </Show>
      </div>
      <Show when={menu()}>{(at) => <Menu label={text.more} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
      <Show when={giving()}>{(at) => <Menu label={text.roles} at={at()} items={roleItems()} onClose={() => setGiving(null)} />}</Show>
    </div>
  );
}
