// The console's page of one person or bot: facts, ways to log in, sessions, and what an operator can do.
import { createSignal, For, type JSX, Show } from "solid-js";
import { consoleCall, LONG } from "../../actions/console/console.ts";
import type { Id } from "../../core/api/types.ts";
import { consolePeople as text } from "../../i18n/consolePeople.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import type { WaysIn } from "../../store/users/waysIn.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Switch, TextField } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";
import { Reset } from "./PasswordLink.tsx";
import { Access, History } from "./PersonSecurity.tsx";
import { ask, Buttons, createCall, Facts, FormDialog, Link, Loaded, Page, Part, Table, Tag } from "./pieces.tsx";
import styles from "./shared.module.css";
import { type Named, When } from "./shared.tsx";

export interface Account extends Named {
  state: keyof typeof text.states;
  operator: boolean;
  created_at: string;
  mfa: boolean;
  guilds: { id: Id; name: string; owner: boolean }[];
  bots: string[];
  email: string | null;
  verified: boolean;
  ways_in: Pick<WaysIn, "password" | "passkeys" | "identities"> | null;
}

interface Session {
  id: string;
  os: string | null;
  platform: string | null;
  created_at: string;
  last_used_at: string;
}

const TONES = { disabled: undefined, suspended: "bad", deleted: undefined } as const;

export function Status(props: { of: Pick<Account, "state" | "operator"> }): JSX.Element {
  return (
    <>
      {props.of.state === "active" ? !props.of.operator && text.states.active : <Tag tone={TONES[props.of.state]}>{text.states[props.of.state]}</Tag>}
      {props.of.operator && <Tag tone="ok">{text.operator}</Tag>}
    </>
  );
}

/** `id` can also be a username. */
export function Person(props: { id: string; back: [string, string] }): JSX.Element {
  const account = createCall<Account>("show_account", () => ({ user: props.id }));
  return (
    <Page title={account.value()?.username ?? text.account.title} intro={account.value()?.global_name} back={props.back}>
      <Loaded call={account}>
        {(one) => (
          <>
            <About of={one()} />
            <Show when={one().state !== "deleted"}>
              <Show when={!one().bot}>
                <Ways of={one()} onChange={account.reload} />
              </Show>
              <Sessions of={one()} />
              <Show when={!one().bot}>
                <Access of={one()} onChange={account.reload} />
                <History of={one()} />
              </Show>
              <Belongings of={one()} />
            </Show>
            <Manage of={one()} onChange={account.reload} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function About(props: { of: Account }): JSX.Element {
  const address = () => (!props.of.email ? text.account.none : props.of.verified ? props.of.email : text.account.unconfirmed({ address: props.of.email }));
  const facts = (): [string, JSX.Element][] => [[text.status, <Status of={props.of} />], [text.created, <When at={props.of.created_at} />], [text.account.id, props.of.id], [text.account.email, address()]];
  return (
    <Part title={text.account.title}>
      <Facts facts={facts().slice(0, props.of.bot ? -1 : undefined)} />
    </Part>
  );
}

function Ways(props: { of: Account; onChange: () => void }): JSX.Element {
  const words = text.ways;
  const [resetting, setResetting] = createSignal(false);
  const listed = (names: string[] = []) => names.join(", ") || text.account.none;
  return (
    <Part title={words.title} actions={<Button icon="key" onClick={() => setResetting(true)}>{text.reset.open}</Button>}>
      <Facts
        facts={[
          [words.password, props.of.ways_in?.password ? words.set : words.unset],
          [words.factor, props.of.mfa ? words.on : words.off],
          [words.passkeys, listed(props.of.ways_in?.passkeys.map((one) => one.name))],
          [words.providers, listed(props.of.ways_in?.identities.map((one) => one.provider ?? one.issuer))],
        ]}
      />
      <Show when={resetting()}>
        <Reset of={props.of} onClose={() => (setResetting(false), props.onChange())} />
      </Show>
    </Part>
  );
}

function Sessions(props: { of: Account }): JSX.Element {
  const words = text.sessions;
  const found = createCall<{ sessions: Session[] }>("list_sessions", () => ({ user: props.of.id }));
  const end = (session?: string) =>
    ask({
      title: (session ? words.oneQuestion : words.question)({ name: props.of.username }),
      text: props.of.bot ? words.botText : session ? words.oneText : words.text,
      action: words.end,
      run: () => consoleCall("end_sessions", { user: props.of.id, session }).then(found.reload),
    });
  return (
    <Part title={words.title} actions={<Show when={found.value()?.sessions.length}><Button onClick={() => end()}>{words.endAll}</Button></Show>}>
      <Loaded call={found}>
        {(got) => (
          <Table
            label={words.title}
            rows={got().sessions}
            nothing={words.none}
            columns={[
              { title: words.device, cell: (one) => [one.platform, one.os].filter(Boolean).join(" · ") || words.unknown },
              { title: text.created, cell: (one) => <When at={one.created_at} /> },
              { title: words.used, cell: (one) => <When at={one.last_used_at} clock /> },
              { cell: (one) => <Button onClick={() => end(one.id)}>{words.end}</Button> },
            ]}
          />
        )}
      </Loaded>
    </Part>
  );
}

function Belongings(props: { of: Account }): JSX.Element {
  return (
    <>
      <Part title={text.communities.title}>
        <ul class={styles.links}>
          <For each={props.of.guilds} fallback={<li class="soft">{text.communities.none}</li>}>
            {(one) => (
              <li>
                <Link to={`communities/${one.id}`}>{one.name}</Link> {one.owner && <Tag>{text.communities.owner}</Tag>}
              </li>
            )}
          </For>
        </ul>
      </Part>
      <Show when={props.of.bots.length}>
        <Part title={text.bots.of}>
          <ul class={styles.links}>
            <For each={props.of.bots}>{(name) => <li><Link to={`bots/${encodeURIComponent(name)}`}>{name}</Link></li>}</For>
          </ul>
        </Part>
      </Show>
    </>
  );
}

type Step = typeof text.disable;

function Manage(props: { of: Account; onChange: () => void }): JSX.Element {
  const [deleting, setDeleting] = createSignal(false);
  const [obstacles, setObstacles] = createSignal<Obstacles>();
  const beginDeletion = async () => {
    const found = await consoleCall<Obstacles>("find_deletion_obstacles", { user: props.of.id });
    if (found.guilds.length || found.last_operator) setObstacles(found);
    else setDeleting(true);
  };
  /** One button for two opposite steps, so that it keeps the focus. */
  const toggle = (step: () => [words: Step, operation: string, harmless?: boolean]) => {
    const open = () => {
      const [words, operation, harmless] = step();
      ask({ ...words, title: words.title({ name: props.of.username }), harmless, run: () => consoleCall(operation, { user: props.of.id }).then(props.onChange) });
    };
    return <Button onClick={open}>{step()[0].action}</Button>;
  };
  const purge = () => ask({ ...text.purge, run: () => consoleCall("delete_user", { user: props.of.id, purge: true }, LONG) });
  return (
    <Part title={text.manage}>
      <Buttons>
        <Show when={props.of.state !== "deleted"} fallback={<Button kind="bad" onClick={purge}>{text.purge.action}</Button>}>
          <Show when={!props.of.bot}>{toggle(() => (props.of.operator ? [text.dismiss, "remove_operator"] : [text.appoint, "add_operator", true]))}</Show>
          {toggle(() => (props.of.state === "active" ? [text.disable, "suspend_user"] : [text.enable, "restore_user", true]))}
          <Button kind="bad" onClick={() => void attempt(beginDeletion)}>
            {text.delete.action}
          </Button>
        </Show>
      </Buttons>
      <Show when={obstacles()}>
        {(found) => (
          <Dialog title={text.delete.title({ name: props.of.username })} intro={text.delete.blocked} onClose={() => setObstacles()}>
            <ObstacleList of={found()} />
          </Dialog>
        )}
      </Show>
      <Show when={deleting()}>
        <Deletion of={props.of} onClose={() => (setDeleting(false), props.onChange())} />
      </Show>
    </Part>
  );
}

interface Obstacles {
  guilds: { id: Id; name: string; bot: string | null }[];
  last_operator: boolean;
}

function ObstacleList(props: { of: Obstacles }): JSX.Element {
  const owned = ({ id, name, bot }: Obstacles["guilds"][number]) => {
    const community = <Link to={`communities/${id}`}>{name}</Link>;
    return bot ? text.delete.botOwns({ community, bot }) : text.delete.owns({ community });
  };
  return (
    <ol class={styles.reasons}>
      <For each={props.of.guilds}>{(one) => <li>{owned(one)}</li>}</For>
      <Show when={props.of.last_operator}>
        <li>{text.delete.last}</li>
      </Show>
    </ol>
  );
}

function Deletion(props: { of: Account; onClose: () => void }): JSX.Element {
  const { id, username: name } = props.of;
  const [purge, setPurge] = createSignal(false);
  const [typed, setTyped] = createSignal("");
  const run = () => consoleCall("delete_user", { user: id, purge: purge() }, LONG);
  return (
    <FormDialog bad title={text.delete.title({ name })} intro={text.delete.text} action={text.delete.action} waiting={typed().trim() !== name} run={run} onClose={props.onClose}>
      <TextField label={dialogs.confirm.type({ name })} autocomplete="off" autocapitalize="none" onInput={(event) => setTyped(event.currentTarget.value)} />
      <Switch label={text.delete.purge} hint={text.delete.purgeHint} checked={purge()} onChange={setPurge} />
    </FormDialog>
  );
}
