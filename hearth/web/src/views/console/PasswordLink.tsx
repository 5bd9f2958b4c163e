// The links that set a password or create an operator: the question before each, and the dialog that shows it once.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { consoleCall } from "../../actions/console/console.ts";
import { common } from "../../i18n/common.ts";
import { consolePeople as text } from "../../i18n/consolePeople.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import { Switch, TextField } from "../../ui/Field.tsx";
import type { Account } from "./Person.tsx";
import { FormDialog } from "./pieces.tsx";

export function LinkDialog(props: { name: string; link: string; onClose: () => void; children?: JSX.Element }): JSX.Element {
  return <ShownOnce words={{ ...text.link, title: text.link.title({ name: props.name }) }} link={props.link} onClose={props.onClose}>{props.children}</ShownOnce>;
}

/** The question before a link that creates an operator's account, then the link. */
export function OperatorLink(props: { onClose: () => void }): JSX.Element {
  const [link, setLink] = createSignal("");
  // The path makes the form greet a further operator, and not the owner of a new server.
  const run = async () => setLink((await consoleCall<{ link: string }>("create_claim_link")).link.replace("/#", "/console#"));
  return (
    <Show when={!link()} fallback={<ShownOnce words={text.invite.link} link={link()} onClose={props.onClose} />}>
      <FormDialog title={text.invite.title} intro={text.invite.intro} action={text.reset.action} run={run} onClose={() => link() || props.onClose()}>
        <p class="soft small">{text.invite.hint}</p>
      </FormDialog>
    </Show>
  );
}

function ShownOnce(props: { words: { title: string; intro: string; label: string }; link: string; onClose: () => void; children?: JSX.Element }): JSX.Element {
  return (
    <Dialog title={props.words.title} intro={props.words.intro} onClose={props.onClose} actions={<Button kind="primary" icon="copy" onClick={() => void copy(props.link)}>{common.copy}</Button>}>
      <TextField label={props.words.label} readonly value={props.link} onFocus={(event) => event.currentTarget.select()} />
      {props.children}
    </Dialog>
  );
}

export function Reset(props: { of: Account; onClose: () => void }): JSX.Element {
  const { id, username, mfa, ways_in: ways } = props.of;
  const has = { passkeys: ways?.passkeys.length, identities: ways?.identities.length, second_factor: mfa, password: ways?.password || props.of.email };
  // Operators change their own ways in their settings: a removal here would end this session.
  const removable = (Object.keys(has) as (keyof typeof has)[]).filter((way) => has[way] && id !== myId());
  const [remove, setRemove] = createStore<Record<string, boolean>>({});
  const [link, setLink] = createSignal("");
  const run = async () => {
    const removes = removable.some((way) => remove[way]);
    setLink((await consoleCall<{ link: string }>(removes ? "recover_user" : "create_reset_link", { user: id, remove })).link);
  };
  return (
    <Show when={!link()} fallback={<LinkDialog name={username} link={link()} onClose={props.onClose} />}>
      <FormDialog title={text.reset.title({ name: username })} intro={text.reset.intro} action={text.reset.action} run={run} onClose={() => link() || props.onClose()}>
        <For each={removable}>{(way) => <Switch label={text.reset[way]} checked={remove[way] ?? false} onChange={(on) => setRemove(way, on)} />}</For>
        <Show when={removable.length}>
          <p class="soft small">{text.reset.ends}</p>
        </Show>
      </FormDialog>
    </Show>
  );
}
