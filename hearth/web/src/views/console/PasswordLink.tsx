// The link with which a person sets a password: the question before it, and the dialog that shows it once.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { consoleCall } from "../../actions/console.ts";
import { common } from "../../i18n/common.ts";
import { consolePeople as text } from "../../i18n/consolePeople.ts";
import { myId } from "../../store/session.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import { Switch, TextField } from "../../ui/Field.tsx";
import type { Account } from "./Person.tsx";
import { FormDialog } from "./pieces.tsx";

export function LinkDialog(props: { name: string; link: string; onClose: () => void }): JSX.Element {
  return (
    <Dialog title={text.link.title({ name: props.name })} intro={text.link.intro} onClose={props.onClose} actions={<Button kind="primary" icon="copy" onClick={() => void copy(props.link)}>{common.copy}</Button>}>
      <TextField label={text.link.label} readonly value={props.link} onFocus={(event) => event.currentTarget.select()} />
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
