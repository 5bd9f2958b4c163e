// In place of a channel that can't be shown: what happened, the text that was not sent, and a way on.
import { type JSX, onMount, Show } from "solid-js";
import { lost } from "../../../i18n/lost.ts";
import { guilds, removalOf } from "../../../store/guilds/guilds.ts";
import { unsentIn } from "../../../store/messages/outbox.ts";
import { Button } from "../../../ui/Button.tsx";
import { Flame } from "../../../ui/Icon.tsx";
import { navigate } from "../../../ui/router.ts";
import { goHome } from "../../shell/pages.ts";
import { KeptText } from "../../messages/KeptText.tsx";
import styles from "./Lost.module.css";
import type { Seen } from "./lostChannel.ts";
import { guildPath } from "../Rail.tsx";
import { place } from "../../../store/shell/place.ts";
import { followMove } from "../../messages/moves/follow.ts";

export function Lost(props: { channelId: string; guildId: string | null; seen: Seen | null }): JSX.Element {
  const guild = () => guilds[props.guildId ?? ""];
  const words = () => {
    const { seen } = props;
    if (!seen) return { title: lost.unknown.title, why: lost.unknown.why };
    if (!seen.guildId) return { title: lost.group.title({ name: seen.name }), why: lost.group.why };
    if (!guild()) {
      const removal = removalOf(seen.guildId);
      const { title, why } = removal ? lost.removal[removal] : lost.community;
      return { title: title({ name: seen.guildName }), why };
    }
    const { title, why } = seen.isVoiceRoom ? lost.room : lost.channel;
    return { title: title({ name: seen.name }), why };
  };
  let title!: HTMLHeadingElement;
  // A key that is still being typed does nothing here.
  onMount(() => title.focus());
  // A link's message may have left before its channel did. A post has the ID of its first message.
  onMount(() => void (props.seen || followMove(guild()?.id, props.channelId, place().message ?? props.channelId)));
  return (
    <section class={styles.lost} data-lost={props.channelId}>
      <Flame size={56} />
      <h2 ref={title} tabindex="-1">
        {words().title}
      </h2>
      <p class="soft">{words().why}</p>
      <Show when={unsentIn(props.channelId)}>{(text) => <KeptText text={text()} guildId={guild()?.id} note={lost.kept} />}</Show>
      <Show when={!guild() && removalOf(props.seen?.guildId ?? "") === "banned"}>
        <Button onClick={() => navigate("/settings/cases")}>{lost.appeal}</Button>
      </Show>
      <Show when={guild()} fallback={<Button kind="primary" onClick={() => goHome()}>{lost.home}</Button>}>
        {(one) => (
          <Button kind="primary" onClick={() => navigate(guildPath(one().id))}>
            {lost.toCommunity({ name: one().name })}
          </Button>
        )}
      </Show>
    </section>
  );
}
