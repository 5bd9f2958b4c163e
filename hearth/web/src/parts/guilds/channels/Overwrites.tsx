// The editor of a channel's permissions: three states for each permission, and the result for one member with its reasons.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { changeChannel, deleteOverwrite, setOverwrite } from "../../../actions/guilds/guilds.ts";
import { GUILD_ONLY, P, type Permission } from "../../../core/guilds/permissions.ts";
import { followers, sameRules } from "../../../core/guilds/channels/sync.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { why } from "../../../core/guilds/why.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { permissions } from "../../../i18n/permissions.ts";
import { channelName, channels, channelsOf, may, worldOf } from "../../../store/guilds/channels.ts";
import { members, nameIn, rolesOf } from "../../../store/guilds/guilds.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { afterDryRun } from "../../moderation/members/dryRun.tsx";
import { MemberField } from "../MemberField.tsx";
import styles from "./Overwrites.module.css";
import { GROUPS, hintOf, wordsOf } from "../roles/permissionWords.ts";

const text = permissions.editor;

type State = "allow" | "deny" | "none";
const STATES: [State, string, "close" | "slash" | "check"][] = [["deny", text.deny, "close"], ["none", text.inherit, "slash"], ["allow", text.allow, "check"]];

/** The groups of permissions that a channel can change. */
const SHOWN = GROUPS.map(([group, list]) => [group, list.filter((one) => !(P[one] & GUILD_ONLY))] as const).filter(([, list]) => list.length);

export function Overwrites(props: { channelId: Id; expanded: boolean }): JSX.Element {
  const channel = () => channels[props.channelId];
  const guildId = () => channel()?.guild_id ?? "";
  const rules = () => channel()?.permission_overwrites ?? [];
  const [target, setTarget] = createSignal(`0:${guildId()}`);
  const [checked, setChecked] = createSignal<Id>();
  const [open, setOpen] = createSignal<Permission | null>(null);
  const type = () => Number(target()[0]) as 0 | 1;
  const targetId = () => target().slice(2);
  const rule = () => rules().find((one) => one.id === targetId());
  const allow = () => BigInt(rule()?.allow ?? 0);
  const deny = () => BigInt(rule()?.deny ?? 0);
  const targets = (): [string, string][] => {
    const people = new Set([...rules().filter((one) => one.type === 1).map((one) => one.id), ...(type() === 1 ? [targetId()] : [])]);
    const all: [string, string][] = [
      ...rolesOf(guildId()).map((role): [string, string] => [`0:${role.id}`, role.id === guildId() ? "@everyone" : `@${role.name.replace(/^@/, "")}`]),
      ...[...people].map((id): [string, string] => [`1:${id}`, nameIn(guildId(), id)]),
    ];
    return all.map(([value, name]) => [value, rules().some((one) => `${one.type}:${one.id}` === value) ? text.has({ name }) : name]);
  };
  const stateOf = (permission: Permission): State => (allow() & P[permission] ? "allow" : deny() & P[permission] ? "deny" : "none");
  const set = (permission: Permission, state: State) => {
    const [bit, id, kind] = [P[permission], targetId(), type()];
    // Other permissions can change while the dry run is on its way.
    const next = () => {
      const now = rules().find((one) => one.id === id);
      const bits = (which: "allow" | "deny") => (BigInt(now?.[which] ?? 0) & ~bit) | (state === which ? bit : 0n);
      return [bits("allow"), bits("deny")] as const;
    };
    const apply = () => (next().some(Boolean) ? setOverwrite(props.channelId, id, kind, ...next()) : deleteOverwrite(props.channelId, id));
    // No other permission of a channel changes who sees it.
    if (permission !== "VIEW_CHANNEL") return void attempt(apply);
    const permission_overwrites = [...rules().filter((one) => one.id !== id), { id, type: kind, allow: String(next()[0]), deny: String(next()[1]) }];
    afterDryRun(guildId(), { change: "overwrites", channel_id: props.channelId, permission_overwrites }, apply);
  };
  const result = (permission: Permission) => {
    const world = worldOf(guildId());
    const member = members[guildId()]?.[type() === 1 ? targetId() : (checked() ?? "")];
    const place = channel();
    if (!world || !member || !place) return null;
    return why(world, member, place, permission, nameIn(guildId(), member.user.id), wordsOf(permission), serverNow());
  };
  const disabled = () => !may(channel(), "MANAGE_ROLES");
  const advanced = (
    <div class={styles.editor}>
      <div class={styles.pickers}>
        <SelectField label={text.target} value={target()} options={targets()} onChange={(event) => setTarget(event.currentTarget.value)} />
        <MemberField label={text.add} guildId={guildId()} onChoose={(id) => setTarget(`1:${id}`)} />
        <Show when={type() === 0}>
          <MemberField label={text.check} guildId={guildId()} value={checked()} onChoose={setChecked} />
        </Show>
      </div>
      <For each={SHOWN}>
        {([group, list]) => (
          <section>
            <h3>{group}</h3>
            <For each={list}>
              {(permission) => {
                const found = createMemo(() => result(permission));
                const name = wordsOf(permission);
                return (
                  <div class={styles.row}>
                    <span class={styles.words}>
                      {name}
                      <span class="soft small">{hintOf(permission)}</span>
                    </span>
                    <Show when={found()}>
                      {(now) => (
                        <button
                          type="button"
                          class={styles.result}
                          data-has={now().has || undefined}
                          aria-expanded={open() === permission}
                          onClick={() => setOpen(open() === permission ? null : permission)}
                        >
                          <span class="unseen">{name}: </span>
                          {now().has ? text.allowed : text.denied}
                        </button>
                      )}
                    </Show>
                    <span class={styles.states} role="group" aria-label={name}>
                      <For each={STATES}>
                        {([state, label, icon]) => (
                          <IconButton
                            icon={icon}
                            size={16}
                            label={label}
                            pressed={stateOf(permission) === state}
                            disabled={disabled()}
                            data-state={state}
                            onClick={() => set(permission, state)}
                          />
                        )}
                      </For>
                    </span>
                    <Show when={open() === permission && found()}>
                      {(now) => (
                        <ol class={styles.reasons}>
                          <For each={now().reasons}>
                            {(reason) => (
                              <li data-effect={reason.effect}>
                                <Icon size={16} name={reason.effect === "gives" || (reason.effect === "verdict" && now().has) ? "check" : "close"} />
                                {reason.text}
                              </li>
                            )}
                          </For>
                        </ol>
                      )}
                    </Show>
                  </div>
                );
              }}
            </For>
          </section>
        )}
      </For>
    </div>
  );
  return (
    <div class={styles.editor}>
      <Show when={channel()}>{(one) => <Shared channel={one()} disabled={disabled()} />}</Show>
      <details class={styles.advanced} open={props.expanded}>
        <summary>{text.advanced}</summary>
        {advanced}
      </details>
    </div>
  );
}

/** Which other channels a change applies to: those of a category, or a channel's relation to its category. */
function Shared(props: { channel: Channel; disabled: boolean }): JSX.Element {
  const all = () => [...channelsOf(props.channel.guild_id)];
  const parts = createMemo(() => followers(props.channel, all()));
  const category = () => channels[props.channel.parent_id ?? ""];
  const names = (list: Channel[]) => ({ count: list.length, list: list.map((one) => `#${channelName(one)}`).join(", ") });
  const sync = () => changeChannel(props.channel.id, { permission_overwrites: category()?.permission_overwrites ?? [] });
  return (
    <Show
      when={props.channel.type === ChannelType.CATEGORY}
      fallback={
        <Show when={category()}>
          {(one) => (
            <div class={styles.shared}>
              <Show when={!sameRules(props.channel.permission_overwrites, one().permission_overwrites)} fallback={<p>{text.synced({ category: channelName(one()) })}</p>}>
                <p>{text.apart({ category: channelName(one()) })}</p>
                <Button disabled={props.disabled} onClick={() => afterDryRun(props.channel.guild_id as Id, { change: "sync", channel_id: props.channel.id, parent_id: one().id }, sync)}>
                  {text.sync}
                </Button>
              </Show>
            </div>
          )}
        </Show>
      }
    >
      <Show when={parts().follow.length + parts().differ.length}>
        <div class={styles.shared}>
          <Show when={parts().follow.length}>
            <p>{text.follows(names(parts().follow))}</p>
          </Show>
          <Show when={parts().differ.length}>
            <p>{text.differs(names(parts().differ))}</p>
          </Show>
        </div>
      </Show>
    </Show>
  );
}
