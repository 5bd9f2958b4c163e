// Shows an editor what somebody else changed meanwhile, and lets them go on from there.
import { createMemo, type JSX, Show } from "solid-js";
import type { Message } from "../../../core/api/types.ts";
import { merge } from "../../../core/messages/diff.ts";
import { pages } from "../../../i18n/pages.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Changes } from "./Changes.tsx";
import { meetEditors } from "./PageBar.tsx";
import styles from "./pages.module.css";

const text = pages.conflict;

export default function Conflict(props: {
  message: Message;
  /** The text that the editor started from, and what they have made of it. */
  base: string;
  typed: string;
  onContinue: (text: string) => void;
}): JSX.Element {
  const guildId = channels[props.message.channel_id]?.guild_id;
  const editorId = () => props.message.page?.editor_id ?? props.message.author.id;
  const merged = createMemo(() => merge(props.base, props.message.content, props.typed));
  meetEditors(guildId, () => [editorId()]);
  return (
    <section class={styles.conflict}>
      <b role="alert">{text.title({ name: nameIn(guildId, editorId()) })}</b>
      <Changes before={props.base} after={props.message.content} guildId={guildId} />
      <Show when={merged() === undefined}>
        <p class="soft">{text.overlap}</p>
      </Show>
      <Button kind="primary" onClick={() => props.onContinue(merged() ?? props.typed)}>
        {merged() === undefined ? text.keep : text.merge}
      </Button>
    </section>
  );
}
