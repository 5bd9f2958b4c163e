// The viewer's line with the author and date of a file's message, and the way to that message.
import type { JSX } from "solid-js";
import { sentMs } from "../../../core/api/snowflake.ts";
import type { Message } from "../../../core/api/types.ts";
import { stamp } from "../../../core/time/time.ts";
import { files } from "../../../i18n/files.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { today } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { AuthorFace } from "../../users/Face.tsx";
import { jumpTo } from "../jump.ts";
import styles from "./Viewer.module.css";
import { byline } from "../../../store/messages/speakers.ts";

export function ViewerFooter(props: { message: Message; onClose: () => void }): JSX.Element {
  const guildId = () => channels[props.message.channel_id]?.guild_id;
  function jump(): void {
    const { message } = props;
    props.onClose();
    jumpTo(message);
  }
  return (
    <div class={styles.footer}>
      <AuthorFace message={props.message} guildId={guildId()} size={32} />
      <p class={styles.author}>
        <bdi class="cut">{byline(guildId(), props.message)}</bdi>
        <time class="cut small">{stamp(sentMs(props.message), today())}</time>
      </p>
      <Button onClick={jump}>{files.jump}</Button>
    </div>
  );
}
