// The checklist of a new community, in its first text channel. Its steps tick themselves, and it goes away after the last one.
import { createEffect, createMemo, createSignal, For, type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { endChecklist, hasWritten } from "../../../actions/guilds/firstSteps.ts";
import type { Guild, Id } from "../../../core/api/types.ts";
import { firstSteps as text } from "../../../i18n/firstSteps.ts";
import { channels, channelTree, isVoice, isWritten } from "../../../store/guilds/channels.ts";
import { messages } from "../../../store/messages/messages.ts";
import { place } from "../../../store/shell/place.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { narrow } from "../../../ui/media.ts";
import { navigate } from "../../../ui/router.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { openDialog } from "../dialogs.ts";
import styles from "./FirstSteps.module.css";
import { isMine } from "./hints.ts";
import { serverConfig } from "../../../store/shell/serverConfig.ts";
import { session } from "../../../store/users/session.ts";
import { BannerSlot } from "../Banners.tsx";

/** Whether the person has opened or folded the list. On phones it starts folded. */
const [unfolded, setUnfolded] = createSignal(!narrow());
/** Whether the person has written in a community. A community is missing until a message or the search has told. */
const [written, setWritten] = createStore<Record<Id, boolean>>({});
/** Communities whose finished list this page has tried to remove. */
const finished = new Set<Id>();

export function FirstSteps(props: { guild: Guild }): JSX.Element {
  const { id } = props.guild;
  // The search finds older messages. It lacks the newest ones, which the client has itself.
  if (written[id] === undefined) hasWritten(id).then((yes) => yes === undefined || written[id] || setWritten(id, yes), () => {});
  createEffect(() => {
    if (!written[id] && Object.values(messages).some((one) => isMine(one) && channels[one.channel_id]?.guild_id === id)) setWritten(id, true);
  });
  const entrance = () => channels[props.guild.system_channel_id ?? ""] ?? channelTree(id).flatMap((branch) => branch.channels).find((one) => !isVoice(one));
  const home = createMemo(() => channelTree(id).flatMap((branch) => branch.channels).find((channel) => isWritten(channel) && !isVoice(channel)));
  const write = () => document.querySelector<HTMLElement>("[data-composer]")?.focus();
  const invite = () => {
    const channel = entrance();
    openDialog(channel ? { kind: "invite", channelId: channel.id } : { kind: "channel", guildId: id });
  };
  const steps = [
    { words: text.icon, done: () => props.guild.icon !== null, run: () => navigate(`/settings/guild/${id}/overview`) },
    { words: text.message, done: () => written[id], run: write },
    { words: text.invite, done: () => props.guild.member_count > 1, run: invite },
    { words: text.rules, done: () => props.guild.features?.some((one) => one.includes("GATE")), run: () => navigate(`/settings/guild/${id}/rules`) },
  ];
  const done = () => steps.filter((one) => one.done()).length;
  createEffect(() => {
    if (done() < steps.length || finished.has(id)) return;
    finished.add(id);
    const words = text.finished({ community: props.guild.name });
    endChecklist(id).then(() => say(words), () => {});
  });
  return (
    <Show when={!home() || place().channel === home()?.id}>
      <BannerSlot kind="checklist">
        <section class={styles.steps} aria-label={text.title}>
          <button type="button" class={styles.fold} aria-expanded={unfolded()} onClick={() => setUnfolded(!unfolded())}>
            <Icon name="chevron" size={16} />
            <b>{text.title}</b> <span class="soft small">{text.count({ done: done(), all: steps.length })}</span>
          </button>
          <IconButton icon="close" size={18} label={text.dismiss} onClick={() => void attempt(() => endChecklist(id))} />
          <Show when={unfolded()}>
            <ul>
              <For each={steps}>
                {(one) => (
                  <li>
                    <button type="button" data-done={one.done() || undefined} onClick={one.run}>
                      <span class={styles.tick}>{one.done() && [<Icon name="check" size={14} />, <span class="unseen">{text.done}</span>]}</span> {one.words}
                    </button>
                  </li>
                )}
              </For>
            </ul>
            <Show when={session.me?.operator && !serverConfig().gif_provider}>
              <button type="button" class={styles.optional} onClick={() => navigate("/console/settings/gifs")}>{text.gifs}</button>
            </Show>
          </Show>
        </section>
      </BannerSlot>
    </Show>
  );
}
