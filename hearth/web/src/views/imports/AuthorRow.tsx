// An imported author and a request for one, with everything that administrators and operators can do for them.
import { createSignal, type JSX, onCleanup, Show } from "solid-js";
import type { Author, AuthorStep, AuthorStepped, ClaimRequest } from "../../actions/imports/claims.ts";
import type { Id, User } from "../../core/api/types.ts";
import { claims } from "../../i18n/claims.ts";
import styles from "../../parts/imports/claims.module.css";
import { OldSelf } from "../../parts/imports/OldSelf.tsx";
import { confirm } from "../../parts/shell/dialogs.ts";
import { userName } from "../../store/users/users.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { TextField } from "../../ui/Field.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { attempt, say } from "../../ui/toast.tsx";

const text = claims.authors;

/** The server counts up to this number of messages. */
const MOST_COUNTED = 10_000;

interface Props {
  author: Author;
  roleName: (id: Id) => string | undefined;
  steer: (step: AuthorStep) => Promise<AuthorStepped>;
  onChange: () => void;
  /** A first item in the menu of an unclaimed author. */
  assign?: MenuItem;
  /** Asks before `run` gives the old roles. */
  askToRestore?: (member: User, run: () => Promise<void>) => void;
}

export function AuthorRow(props: Props): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const name = () => userName(props.author.user);
  const oldRoles = () => props.author.roles.flatMap((id) => props.roleName(id) ?? []).join(", ");
  const messages = () => {
    const count = props.author.message_count;
    return typeof count !== "number" ? undefined : count < MOST_COUNTED ? text.messages({ count }) : text.manyMessages;
  };
  let row!: HTMLLIElement;
  const menuButton = (of: Element | null) => of?.querySelector<HTMLElement>("[aria-haspopup]");
  // A row that leaves the list passes the focus to a neighbour, or else to the page.
  onCleanup(() => {
    if (!row.contains(document.activeElement)) return;
    const heirs = [menuButton(row.nextElementSibling), menuButton(row.previousElementSibling), row.closest("main")];
    queueMicrotask(() => heirs.find((one) => one?.isConnected)?.focus());
  });
  const steer = async (step: AuthorStep) => {
    const result = await props.steer(step);
    props.onChange();
    return result;
  };
  const link = async () => {
    const url = (await props.steer("link")).url ?? "";
    const details = () => <TextField label={text.linkLabel} readOnly value={url} onFocus={(event) => event.currentTarget.select()} />;
    confirm({ title: text.linkTitle({ name: name() }), text: `${text.linkText} ${text.linkInvite}`, action: text.linkCopy, harmless: true, details, run: () => copy(url) });
  };
  const give = async () => {
    const { given, skipped } = await steer("restore");
    if (skipped.length) say(text.skipped({ names: skipped.join(", ") }), true);
    else say(given.length ? text.given({ names: given.join(", ") }) : text.nothingGiven);
  };
  const restore = () => {
    // The button for old roles goes away.
    menuButton(row)?.focus();
    if (props.askToRestore) props.askToRestore(props.author.claimed_by as User, give);
    else void attempt(give);
  };
  const release = (by: User) => confirm({ title: text.releaseTitle({ name: by.username }), text: text.releaseText({ name: name() }), action: text.release, harmless: true, run: () => steer("release") });
  const erase = () => {
    const who = { name: name() };
    const run = () => steer("erase").then(() => say(text.erased(who)));
    const counted = messages();
    const details = counted ? () => <p><b>{text.eraseCount({ messages: counted })}</b></p> : undefined;
    confirm({ title: claims.mine.erase.title(who), text: `${text.eraseText} ${text.eraseExport}`, details, action: claims.mine.erase.action, typed: props.author.user.username, run });
  };
  const items = (): MenuItem[] => {
    const by = props.author.claimed_by;
    const first: MenuItem[] = by
      ? [{ text: text.restore, icon: "shield", run: restore }, { text: text.release, icon: "reply", run: () => release(by) }]
      : [...(props.assign ? [props.assign] : []), { text: text.link, icon: "link", run: () => void attempt(link) }];
    return [...first, { text: text.erase, icon: "trash", bad: true, apart: true, run: erase }];
  };
  const state = () => {
    const { claimed_by: by, proof, user } = props.author;
    return by ? text.claimedBy[proof ?? "administrator"]({ name: by.username }) : user.bot ? text.bot : text.unclaimed;
  };
  return (
    <li ref={row}>
      <OldSelf user={props.author.user}>
        <Show when={props.author.banned}>
          <span class={styles.warn}>{text.banned}</span> ·{" "}
        </Show>
        <span class={props.author.claimed_by ? styles.claimed : undefined}>{state()}</span>
        <Show when={messages()}>{(words) => <>{` · ${words()}`}</>}</Show>
        <Show when={oldRoles()}>{(names) => <>{` · ${text.roles({ names: names() })}`}</>}</Show>
      </OldSelf>
      <Show when={props.author.claimed_by && !props.author.restored && props.author.roles.length}>
        <Button class={styles.restore} onClick={restore}>
          {text.restore}
        </Button>
      </Show>
      <IconButton icon="dots" label={text.more({ name: name() })} aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(event) => setMenu(below(event.currentTarget, true))} />
      <Show when={menu()}>{(at) => <Menu label={text.more({ name: name() })} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
    </li>
  );
}

/** `name` shows the member who asks. */
export function RequestCard(props: { request: ClaimRequest; name: JSX.Element; answer: (step: "assign" | "decline") => void }): JSX.Element {
  const { author, user, note, proof } = props.request;
  const words = claims.requests;
  return (
    <div class={styles.card}>
      <p>{words.asks({ name: props.name, username: user.username })}</p>
      <OldSelf user={author.user}>{proof ? words.proven : words.unproven}</OldSelf>
      <Show when={note}>
        <p class={styles.note} dir="auto">
          {note}
        </p>
      </Show>
      <Show when={author.banned}>
        <p class={styles.warn}>{words.banned}</p>
      </Show>
      <div class={styles.buttons}>
        <Button onClick={() => props.answer("assign")}>{words.approve}</Button>
        <Button kind="quiet" onClick={() => props.answer("decline")}>
          {words.decline}
        </Button>
      </div>
    </div>
  );
}
