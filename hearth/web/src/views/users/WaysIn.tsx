// The own passkeys, and the accounts at providers that are linked to this one.
import { createSignal, For, type JSX, Show } from "solid-js";
import { addPasskey, createRecoveryKey, deletePasskey, loadWaysIn, renamePasskey, unlink, visit } from "../../actions/users/signIn.ts";
import { passkeysWork } from "../../core/users/passkeys.ts";
import { ago, longDate } from "../../core/time/time.ts";
import { settings } from "../../i18n/settings.ts";
import { signIn } from "../../i18n/signIn.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { ProofDialog } from "../../parts/users/Proof.tsx";
import { RecoveryKey } from "../../parts/users/RecoveryKey.tsx";
import { now } from "../../store/time/clock.ts";
import type { Identity, Passkey, WaysIn } from "../../store/users/waysIn.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { Icon } from "../../ui/Icon.tsx";
import rows from "../../ui/Rows.module.css";
import { sending } from "../../ui/sending.ts";
import { say } from "../../ui/toast.tsx";
import styles from "../settings/Settings.module.css";

/** The open dialog. As a draft, it is open again after a proof at a provider. */
const open = draftOf("security.dialog", () => "");

function factsOf(passkey: Passkey): string {
  const text = signIn.passkeys;
  if (!passkey.usable) return text.otherDomain({ domain: passkey.domain });
  if (passkey.last_used) return settings.devices.used({ when: ago(Date.parse(passkey.last_used), now()) });
  return text.added({ date: longDate(Date.parse(passkey.created_at)) });
}

export function Passkeys(props: { ways: WaysIn }): JSX.Element {
  const text = signIn.passkeys;
  const name = draftOf("security.passkey", () => "");
  const chosen = (verb: string) => props.ways.passkeys.find((one) => open() === `${verb} ${one.id}`);
  const whyNot = () => {
    const address = props.ways.passkeyOrigin;
    if (!address) return text.noDomain;
    return address === location.origin ? text.noBrowser : signIn.elsewhere({ address });
  };
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      <p class="soft">{text.intro}</p>
      <Show when={props.ways.passkeys.length}>
        <ul class={`${rows.rows} ${styles.ways}`}>
          <For each={props.ways.passkeys}>
            {(one) => (
              <li>
                <Icon name="key" size={24} />
                <span class="grow">
                  <b>{one.name}</b>
                  <span class="soft small">{factsOf(one)}</span>
                </span>
                <IconButton icon="pencil" label={text.rename({ name: one.name })} onClick={() => open.set(`rename ${one.id}`)} />
                <IconButton icon="trash" label={text.delete({ name: one.name })} onClick={() => open.set(`delete ${one.id}`)} />
              </li>
            )}
          </For>
        </ul>
      </Show>
      <Show when={passkeysWork(props.ways.passkeyOrigin)} fallback={<p>{whyNot()}</p>}>
        <div>
          <Button onClick={() => open.set("add")}>{text.add}</Button>
        </div>
      </Show>
      <Show when={open() === "add"}>
        <ProofDialog
          title={text.add}
          intro={text.addIntro}
          action={text.addAction}
          waiting={!name().trim()}
          run={(password) => addPasskey(name(), password).then(() => (name.clear(), say(text.addDone)))}
          onClose={open.clear}
        >
          <TextField label={text.name} hint={text.nameHint} maxlength="32" autocomplete="off" value={name()} onInput={(event) => name.set(event.currentTarget.value)} />
        </ProofDialog>
      </Show>
      <Show when={chosen("rename")}>{(one) => <Rename passkey={one()} />}</Show>
      <Show when={chosen("delete")}>
        {(one) => (
          <ProofDialog bad title={text.deleteTitle({ name: one().name })} intro={text.deleteWarning} action={text.deleteAction} run={(password) => deletePasskey(one().id, password)} onClose={open.clear} />
        )}
      </Show>
    </section>
  );
}

export function Recovery(props: { ways: WaysIn }): JSX.Element {
  const text = signIn.recovery;
  const [key, setKey] = createSignal("");
  const action = () => (props.ways.recovery_key ? text.replace : text.create);
  const create = async (password: string) => {
    // The previous key can stop working even if the response is lost.
    setKey("");
    setKey(await createRecoveryKey(password).finally(() => void loadWaysIn().catch(() => {})));
  };
  return (
    <section class={styles.part}>
      <h2>{text.title}</h2>
      <p class="soft">{text.intro}</p>
      <Show when={props.ways.recovery_key_created_at}>
        {(time) => <p class="soft small">{signIn.passkeys.added({ date: longDate(Date.parse(time())) })}</p>}
      </Show>
      <Show when={key()}>
        <RecoveryKey value={key()} />
      </Show>
      <div>
        <Button onClick={() => open.set("recovery")}>{action()}</Button>
      </div>
      <Show when={open() === "recovery"}>
        <ProofDialog title={action()} intro={text.replaceIntro} action={action()} run={create} onClose={open.clear} />
      </Show>
    </section>
  );
}

function Rename(props: { passkey: Passkey }): JSX.Element {
  const [name, setName] = createSignal(props.passkey.name);
  const { busy, error, send } = sending(() => renamePasskey(props.passkey.id, name()).then(open.clear));
  return (
    <Dialog
      title={signIn.passkeys.rename({ name: props.passkey.name })}
      cancel
      onClose={open.clear}
      onSubmit={() => void send()}
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!name().trim()}>
          {settings.save}
        </Button>
      }
    >
      <TextField label={signIn.passkeys.name} maxlength="32" autocomplete="off" error={error()} value={name()} onInput={(event) => setName(event.currentTarget.value)} />
    </Dialog>
  );
}

interface Row {
  id: string;
  name: string;
  identity?: Identity;
}

export function Providers(props: { ways: WaysIn }): JSX.Element {
  const text = signIn.links;
  const all = (): Row[] => [
    ...props.ways.providers.map((one) => ({ ...one, identity: props.ways.identities.find(({ provider }) => provider === one.id) })),
    ...props.ways.identities.filter((one) => !one.provider).map((identity) => ({ id: identity.id, name: identity.issuer, identity })),
  ];
  const state = ({ identity }: Row) => {
    if (!identity) return text.notLinked;
    if (identity.managed) return text.managed;
    return identity.provider ? text.linked({ date: longDate(Date.parse(identity.created_at)) }) : text.gone;
  };
  const linking = () => all().find((one) => open() === `link ${one.id}`);
  const unlinking = () => all().find((one) => one.identity && open() === `unlink ${one.identity.id}`);
  return (
    <Show when={all().length}>
      <section class={styles.part}>
        <h2>{text.title}</h2>
        <p class="soft">{text.intro}</p>
        <ul class={`${rows.rows} ${styles.ways}`}>
          <For each={all()}>
            {(one) => (
              <li>
                <Icon name="link" size={24} />
                <span class="grow">
                  <b>{one.name}</b>
                  <span class="soft small">{state(one)}</span>
                </span>
                <Show when={!one.identity?.managed}>
                  <Button kind={one.identity ? "quiet" : "plain"} onClick={() => open.set(one.identity ? `unlink ${one.identity.id}` : `link ${one.id}`)}>
                    {one.identity ? text.unlink : text.link}
                  </Button>
                </Show>
              </li>
            )}
          </For>
        </ul>
        <Show when={linking()}>
          {(one) => (
            <ProofDialog title={text.linkTitle({ provider: one().name })} intro={text.linkIntro({ provider: one().name })} action={text.linkAction} run={(password) => visit(one(), "link", { password })} onClose={open.clear} />
          )}
        </Show>
        <Show when={unlinking()}>
          {(one) => (
            <ProofDialog bad title={text.unlinkTitle({ provider: one().name })} intro={text.unlinkWarning} action={text.unlink} run={(password) => unlink(one().identity?.id ?? "", password)} onClose={open.clear} />
          )}
        </Show>
      </section>
    </Show>
  );
}

export function OperatorResets(props: { resets: WaysIn["operator_resets"] }): JSX.Element {
  const text = signIn.resets;
  return (
    <Show when={props.resets}>
      <section class={styles.part}>
        <h2>{text.title}</h2>
        <p class="soft">{text.intro}</p>
        <ul>
          <For each={props.resets}>{(one) => <li>{text.by({ name: one.operator, date: longDate(Date.parse(one.created_at)) })}</li>}</For>
        </ul>
      </section>
    </Show>
  );
}
