// A greeting as the reader would get it if they joined now.
import { type JSX, Show } from "solid-js";
import { iconUrl } from "../../../core/api/cdn.ts";
import type { Id } from "../../../core/api/types.ts";
import { PLACEHOLDERS, renderGreeting } from "../../../core/community/greetings.ts";
import { greetings } from "../../../i18n/greetings.ts";
import { messages } from "../../../i18n/messages.ts";
import { Markdown } from "../../../parts/messages/markup/Markdown.tsx";
import message from "../../../parts/messages/Message.module.css";
import { Face } from "../../../parts/users/Face.tsx";
import { guilds, nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { Avatar } from "../../../ui/Avatar.tsx";
import styles from "./Greetings.module.css";

/** With a sender, the greeting is a DM. */
export function GreetingPreview(props: { guildId: Id; text: string; senderId: Id | null }): JSX.Element {
  const guild = () => guilds[props.guildId];
  const name = () => guild()?.name ?? "";
  const source = () => (props.senderId ? `-# ${greetings.dmLabel(PLACEHOLDERS)}\n${props.text}` : props.text);
  const content = () => renderGreeting(source(), myId(), name(), guild()?.member_count ?? 0);
  const icon = () => iconUrl({ id: props.guildId, icon: guild()?.icon ?? null });
  return (
    <div class={styles.preview} role="group" aria-label={greetings.preview}>
      <Show when={props.senderId} fallback={<Avatar id={props.guildId} name={name()} src={icon()} size={40} />}>
        {(senderId) => <Face id={senderId()} size={40} />}
      </Show>
      <div>
        <p class={styles.author}>
          <bdi class="cut">{props.senderId ? nameIn(undefined, props.senderId) : name()}</bdi>
          <Show when={!props.senderId}>
            <span class={message.bot}>{messages.app}</span>
          </Show>
        </p>
        <Markdown text={content()} guildId={props.guildId} linked />
      </div>
    </div>
  );
}
