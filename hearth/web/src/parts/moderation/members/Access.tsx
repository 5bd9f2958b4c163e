// The permissions of a member in one channel or the whole community, each with its reasons.
import { createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { viewAs } from "../../../actions/moderation/desk.ts";
import { GUILD_ONLY, P, type Permission } from "../../../core/guilds/permissions.ts";
import type { Id } from "../../../core/api/types.ts";
import { type Reason, why } from "../../../core/guilds/why.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { permissions } from "../../../i18n/permissions.ts";
import { sight } from "../../../i18n/sight.ts";
import { channels, channelTree, isVoice, worldOf } from "../../../store/guilds/channels.ts";
import { memberOf, nameIn } from "../../../store/guilds/guilds.ts";
import { place } from "../../../store/shell/place.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { loaded } from "../../../ui/loaded.ts";
import styles from "../../guilds/channels/Overwrites.module.css";
import { GROUPS, wordsOf } from "../../guilds/roles/permissionWords.ts";
import own from "./desk.module.css";
import { placeName } from "./dryRun.tsx";
import { isModerator } from "./rights.ts";
import { startViewing } from "./viewing.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";

const text = sight.access;

export function Access(props: { guildId: Id; userId: Id; onClose: () => void }): JSX.Element {
  const { guildId, userId } = props;
  const name = nameIn(guildId, userId);
  const all = channelTree(guildId).flatMap((branch) => branch.channels);
  // A thread has the permissions of its channel.
  const shown = [place().channel, channels[place().channel ?? ""]?.parent_id];
  const [channelId, setChannelId] = createSignal(all.find((one) => shown.includes(one.id))?.id ?? "");
  const [open, setOpen] = createSignal<Permission | null>(null);
  const [view] = createResource(() => viewAs(guildId, { user_id: userId }));
  const groups = createMemo(() => {
    const channel = channels[channelId()];
    if (!channel) return GROUPS;
    const fitting = GROUPS.filter(([group]) => isVoice(channel) || group !== permissions.groups.voice);
    return fitting.map(([group, list]): (typeof GROUPS)[number] => [group, list.filter((one) => !(P[one] & GUILD_ONLY))]).filter(([, list]) => list.length);
  });
  const has = (permission: Permission) => {
    const bits = channelId() ? loaded(view)?.channels[channelId()] : loaded(view)?.permissions;
    return (BigInt(bits ?? 0) & P[permission]) !== 0n;
  };
  const reasons = (permission: Permission): Reason[] => {
    const [world, member] = [worldOf(guildId), memberOf(guildId, userId)];
    if (!world || !member) return [];
    const found = why(world, member, channels[channelId()] ?? null, permission, name, wordsOf(permission), serverNow());
    if (!found.has || has(permission) || !member.user.bot) return found.reasons;
    // Only the server knows who added a bot.
    const verdict = permissions.why.no({ name, permission: wordsOf(permission) });
    return [...found.reasons.slice(0, -1), { effect: "takes", text: text.capped }, { effect: "verdict", text: verdict }];
  };
  return (
    <Dialog
      title={text.title({ name })}
      onClose={props.onClose}
      actions={isModerator(guildId) && <Button icon="eye" class={own.fitting} onClick={() => startViewing(guildId, { user_id: userId })}>{sight.viewAs.thisMember({ name })}</Button>}
    >
      <SelectField
        label={text.place}
        value={channelId()}
        options={[["", text.everywhere], ...all.map((one): [string, string] => [one.id, placeName(one)])]}
        onChange={(event) => setChannelId(event.currentTarget.value)}
      />
      <Show when={loaded(view)} fallback={<LoadError of={view}><p class="soft">…</p></LoadError>}>
        <div class={styles.editor}>
          <For each={groups()}>
            {([group, list]) => (
              <section>
                <h3>{group}</h3>
                <For each={list}>
                  {(permission) => (
                    <div class={own.permission}>
                      <span class="grow">{wordsOf(permission)}</span>
                      <button type="button" class={styles.result} data-has={has(permission) || undefined} aria-expanded={open() === permission} onClick={() => setOpen(open() === permission ? null : permission)}>
                        <span class="unseen">{wordsOf(permission)}: </span>
                        {has(permission) ? permissions.editor.allowed : permissions.editor.denied}
                      </button>
                      <Show when={open() === permission}>
                        <ol class={styles.reasons}>
                          <For each={reasons(permission)}>
                            {(reason) => (
                              <li data-effect={reason.effect}>
                                <Icon size={16} name={reason.effect === "gives" || (reason.effect === "verdict" && has(permission)) ? "check" : "close"} />
                                {reason.text}
                              </li>
                            )}
                          </For>
                        </ol>
                      </Show>
                    </div>
                  )}
                </For>
              </section>
            )}
          </For>
        </div>
      </Show>
    </Dialog>
  );
}
