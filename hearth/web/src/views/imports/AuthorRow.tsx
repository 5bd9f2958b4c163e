// One imported author in the administrators' list, with everything that can be done for them.
import { createSignal, type JSX, Show } from "solid-js";
import { type Author, steerAuthor } from "../../actions/claims.ts";
import type { Id, User } from "../../core/types.ts";
import { claims } from "../../i18n/claims.ts";
import styles from "../../parts/claims/claims.module.css";
import { OldSelf } from "../../parts/claims/OldSelf.tsx";
import { confirm } from "../../parts/dialogs.ts";
import { roles } from "../../store/guilds.ts";
import { userName } from "../../store/users.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { TextField } from "../../ui/Field.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../ui/Menu.tsx";
import { attempt, say } from "../../ui/toast.tsx";

const text = claims.authors;

export function AuthorRow(props: { guildId: Id; author: Author; onChange: () => void }): JSX.Element {
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const name = () => userName(props.author.user);
  const oldRoles = () => props.author.roles.flatMap((id) => roles[props.guildId]?.[id]?.name ?? []).join(", ");
  const steer = async (step: Parameters<typeof steerAuthor>[2]) => {
    const result = await steerAuthor(props.guildId, props.author.id, step);
    props.onChange();
    return result;
  };
  const link = async () => {
    const url = (await steerAuthor(props.guildId, props.author.id, "link")).url ?? "";
    const details = () => <TextField label={text.linkLabel} readOnly value={url} onFocus={(event) => event.currentTarget.select()} />;
    confirm({ title: text.linkTitle({ name: name() }), text: text.linkText, action: text.linkCopy, harmless: true, details, run: () => copy(url) });
  };
  const restore = async () => {
    const { given, skipped } = await steer("restore");
    if (skipped.length) say(text.skipped({ names: skipped.join(", ") }), true);
    else say(given.length ? text.given({ names: given.join(", ") }) : text.nothingGiven);
  };
  const release = (by: User) => confirm({ title: text.releaseTitle({ name: by.username }), text: text.releaseText({ name: name() }), action: text.release, harmless: true, run: () => steer("release") });
  const erase = () => confirm({ title: claims.mine.erase.title({ name: name() }), text: text.eraseText, action: claims.mine.erase.action, typed: props.author.user.username, run: () => steer("erase") });
  const items = (): MenuItem[] => {
    const by = props.author.claimed_by;
    const first: MenuItem[] = by
      ? [{ text: text.restore, icon: "shield", run: () => void attempt(restore) }, { text: text.release, icon: "reply", run: () => release(by) }]
      : [{ text: text.link, icon: "link", run: () => void attempt(link) }];
    return [...first, { text: text.erase, icon: "trash", bad: true, apart: true, run: erase }];
  };
  const state = () => {
    const { claimed_by: by, proof, user } = props.author;
    return by ? text.claimedBy[proof ?? "administrator"]({ name: by.username }) : user.bot ? text.bot : text.unclaimed;
  };
  return (
    <li>
      <OldSelf user={props.author.user}>
        <Show when={props.author.banned}>
          <span class={styles.warn}>{text.banned}</span> ·{" "}
        </Show>
        {state()}
        <Show when={oldRoles()}>{(names) => ` · ${text.roles({ names: names() })}`}</Show>
      </OldSelf>
      <Show when={props.author.claimed_by && !props.author.restored && props.author.roles.length}>
        <Button class={styles.restore} onClick={() => void attempt(restore)}>
          {text.restore}
        </Button>
      </Show>
      <IconButton icon="dots" label={text.more({ name: name() })} aria-haspopup="menu" aria-expanded={menu() !== null} onClick={(event) => setMenu(below(event.currentTarget, true))} />
      <Show when={menu()}>{(at) => <Menu label={text.more({ name: name() })} at={at()} items={items()} onClose={() => setMenu(null)} />}</Show>
    </li>
  );
}
