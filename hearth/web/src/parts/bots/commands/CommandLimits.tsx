// The editor that limits the commands of a bot in a community by role, member and channel.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { limitsOf, loadCommands, setLimits } from "../../../actions/bots/commands.ts";
import { adding, type Change, type Side, withChanges } from "../../../core/bots/commandLimits.ts";
import { allChannels, type Command, CommandType, labelOf, type Limit, TargetType } from "../../../core/bots/commands.ts";
import { names } from "../../../core/guilds/permissions.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { commands } from "../../../i18n/commands.ts";
import { channelName, channels, isVoice, isWritten, mayIn } from "../../../store/guilds/channels.ts";
import { changesOf, commandsOf, type LimitDraft, limitDraft, mayLimit, setLimitDraft } from "../../../store/bots/commands.ts";
import { nameIn, rolesOf } from "../../../store/guilds/guilds.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import { Face } from "../../users/Face.tsx";
import { MemberField } from "../../guilds/MemberField.tsx";
import rules from "../../guilds/channels/Overwrites.module.css";
import { wordsOf } from "../../guilds/roles/permissionWords.ts";
import styles from "./CommandLimits.module.css";
import { summary } from "./limitWords.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { roleName } from "../../messages/markup/plainText.ts";

const text = commands.limits;
const STATES = [["deny", false, "close"], ["inherit", undefined, "slash"], ["allow", true, "check"]] as const;
const titleOf = (command: Command) => (command.type === CommandType.SLASH ? "/" : "") + labelOf(command);

export function CommandLimits(props: { guildId: Id; applicationId: Id }): JSX.Element {
  return (
    <Show when={`${props.guildId} ${props.applicationId}`} keyed>
      {(_) => <Editor guildId={props.guildId} applicationId={props.applicationId} />}
    </Show>
  );
}

function Editor({ guildId, applicationId }: { guildId: Id; applicationId: Id }): JSX.Element {
  const [stored, { mutate }] = createResource(
    createMemo(() => String(changesOf(guildId))),
    async () => (await Promise.all([limitsOf(guildId, applicationId), loadCommands(guildId)]))[0],
  );
  const all = createMemo(() => commandsOf(guildId)?.index.application_commands.filter((one) => one.application_id === applicationId) ?? []);
  const edited = () => limitDraft(guildId, applicationId);
  const setEdited = (draft: LimitDraft) => setLimitDraft(guildId, applicationId, draft);
  const [chosen, setChosen] = createSignal(Object.keys(edited()).at(-1) ?? applicationId);
  const command = () => all().find((one) => one.id === chosen());
  const target = () => command()?.id ?? applicationId;

  const saved = (id: Id) => loaded(stored)?.find((one) => one.id === id)?.permissions ?? [];
  const limits = (id: Id) => withChanges(saved(id), edited()[id] ?? []);
  const stateOf = (id: Id, of = target()) => limits(of).find((one) => one.id === id)?.permission;
  /** Add changes to the draft. Those that equal the saved limits are dropped. */
  const change = (...next: Change[]) => {
    const { [target()]: before = [], ...others } = edited();
    const differs = (one: Change) => one.permission !== saved(target()).find(({ id }) => id === one.id)?.permission;
    const changes = [...new Map([...before, ...next].map((one) => [one.id, one])).values()].filter(differs);
    setEdited(changes.length ? { ...others, [target()]: changes } : others);
  };
  const needs = () => command()?.default_member_permissions ?? null;
  const allowed = (of: (id: Id) => Limit[]) => mayLimit(guildId, needs(), of(applicationId), command() ? of(target()) : []);
  const locked = () => !mayIn(guildId, "MANAGE_ROLES") || !allowed(saved);

  const [busy, setBusy] = createSignal(false);
  const save = async () => {
    setBusy(true);
    // The limits of all commands come last, because they can exclude the person who saves.
    const ids = [...all().map((one) => one.id), applicationId].filter((id) => edited()[id]);
    const done = await attempt(async () => {
      for (const id of ids) {
        const next = await setLimits(guildId, applicationId, id, limits(id));
        mutate((before) => [...(before ?? []).filter((one) => one.id !== id), next]);
      }
    });
    setBusy(false);
    if (!done) return;
    setEdited({});
    say(text.saved);
  };

  const everywhere = allChannels(guildId);
  const typeOf = (id: Id) => [...limits(target()), ...limits(applicationId), ...saved(target())].find((one) => one.id === id)?.type ?? (id === guildId ? TargetType.ROLE : TargetType.CHANNEL);
  // A saved row stays until its removal is saved too.
  const rows = (inChannels: boolean) => {
    const ids = [saved(target()), limits(applicationId), limits(target())].flat().filter((one) => (one.type === TargetType.CHANNEL) === inChannels);
    return [...new Set([inChannels ? everywhere : guildId, ...ids.map((one) => one.id)])];
  };
  const nameOf = (id: Id) => {
    if (typeOf(id) === TargetType.USER) return nameIn(guildId, id);
    if (typeOf(id) === TargetType.ROLE) return `@${roleName(id, guildId)}`;
    const channel = channels[id];
    return id === everywhere ? text.allChannels : channel ? `#${channelName(channel)}` : text.hidden;
  };
  const Row = ({ id }: { id: Id }) => {
    // For all commands, everyone and all channels have nothing to inherit from.
    const base = () => !command() && (id === guildId || id === everywhere);
    const shared = () => (command() && stateOf(id) === undefined ? stateOf(id, applicationId) : undefined);
    return (
      <li class={styles.row}>
        <Show when={typeOf(id) === TargetType.USER} fallback={<Icon name={typeOf(id) === TargetType.ROLE ? "role" : "hash"} size={20} class="soft" />}>
          <Face id={id} guildId={guildId} size={20} />
        </Show>
        <span class={styles.name}>
          <bdi class="cut">{nameOf(id)}</bdi>
          <Show when={shared() !== undefined}>
            <span class="soft small">{shared() ? text.sharedAllows : text.sharedDenies}</span>
          </Show>
        </span>
        <span class={rules.states} role="group" aria-label={nameOf(id)}>
          <For each={STATES.filter(([state]) => state !== "inherit" || !base())}>
            {([state, permission, icon]) => (
              <IconButton
                icon={icon}
                size={16}
                label={text[state]}
                pressed={(stateOf(id) ?? (base() || undefined)) === permission}
                disabled={locked() || busy()}
                data-state={state}
                onClick={() => change({ id, type: typeOf(id), permission: base() && permission ? undefined : permission })}
              />
            )}
          </For>
        </span>
      </li>
    );
  };

  const [menu, setMenu] = createSignal<{ label: string; at: Spot; items: MenuItem[] }>();
  const side = (inChannels: boolean): Side => ({
    base: inChannels ? { id: everywhere, type: TargetType.CHANNEL } : { id: guildId, type: TargetType.ROLE },
    own: limits(target()),
    shared: command() ? limits(applicationId) : [],
  });
  const add = (id: Id, type: number) => {
    const isChannel = type === TargetType.CHANNEL;
    if (stateOf(id) === undefined) change(...adding(side(isChannel), id, type, !isChannel && needs() !== null));
  };
  const Adder = (props: { label: string; type: number; things: [id: Id, name: string][] }) => {
    const items = () => props.things.filter(([id]) => !rows(props.type === TargetType.CHANNEL).includes(id)).map(([id, name]) => ({ text: name, run: () => add(id, props.type) }));
    return (
      <Button icon="plus" aria-haspopup="menu" disabled={!items().length} onClick={(event) => setMenu({ label: props.label, at: below(event.currentTarget), items: items() })}>
        {props.label}
      </Button>
    );
  };
  const places = () =>
    Object.values(channels)
      .filter((one) => one.guild_id === guildId && (isWritten(one) || isVoice(one) || one.type === ChannelType.FORUM))
      .map((one): [Id, string] => [one.id, `#${channelName(one)}`]);
  const targets = () =>
    [[applicationId, text.all], ...all().map((one) => [one.id, titleOf(one)])].map(
      ([id = "", name = ""]): [string, string] => [id, saved(id).length ? text.limited({ name }) : name],
    );
  const hint = () => {
    const bits = needs();
    return bits === null ? text.intro : bits === "0" ? text.admins : text.needs({ list: names(BigInt(bits)).map(wordsOf).join(", ") });
  };
  const result = () => {
    const one = command();
    const sentences = summary(one ? titleOf(one) : text.result.commands, needs(), side(false), side(true), nameOf);
    return !one && all().some((each) => limits(each.id).length || each.default_member_permissions !== null) ? `${sentences} ${text.result.single}` : sentences;
  };

  return (
    <Show
      when={loaded(stored) && all().length}
      fallback={
        <LoadError of={stored}>
          <p class="soft" role="status">{loaded(stored) ? text.none : commands.loading}</p>
        </LoadError>
      }
    >
      <div class={styles.editor}>
        <SelectField label={text.target} hint={hint()} value={target()} options={targets()} onChange={(event) => setChosen(event.currentTarget.value)} />
        <fieldset>
          <legend>{text.people}</legend>
          <ul>
            <For each={rows(false)}>{(id) => <Row id={id} />}</For>
          </ul>
          <Show when={!locked()}>
            <div class={styles.buttons}>
              <MemberField label={text.addMember} guildId={guildId} onChoose={(id) => add(id, TargetType.USER)} />
              <Adder label={text.addRole} type={TargetType.ROLE} things={rolesOf(guildId).map((one) => [one.id, one.name])} />
            </div>
          </Show>
        </fieldset>
        <fieldset>
          <legend>{text.channels}</legend>
          <ul>
            <For each={rows(true)}>{(id) => <Row id={id} />}</For>
          </ul>
          <Show when={!locked()}>
            <div class={styles.buttons}>
              <Adder label={text.addChannel} type={TargetType.CHANNEL} things={places()} />
            </div>
          </Show>
        </fieldset>
        <div class={styles.foot}>
          <div role="status">
            <p>{result()}</p>
            <Show when={locked() || !allowed(limits)}>
              <p class={rules.shared}>{!mayIn(guildId, "MANAGE_ROLES") ? text.mayNot : locked() ? text.locked : text.lockout}</p>
            </Show>
          </div>
          <Show when={Object.keys(edited()).length}>
            <div class={styles.saving}>
              <p class="soft small">{text.unsaved}</p>
              <Button kind="quiet" onClick={() => setEdited({})}>
                {text.discard}
              </Button>
              <Button kind="primary" busy={busy()} onClick={() => void save()}>
                {text.save}
              </Button>
            </div>
          </Show>
        </div>
        <Show when={menu()}>{(open) => <Menu {...open()} onClose={() => setMenu(undefined)} />}</Show>
      </div>
    </Show>
  );
}
