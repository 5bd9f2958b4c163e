// The link in a move's notice. Only those who can read the destination learn where it is.
import { type JSX, Show } from "solid-js";
import { meetThread } from "../../../actions/threads/meeting.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { moves as text } from "../../../i18n/moves.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { navigate } from "../../../ui/router.ts";
import { jumpTo } from "../jump.ts";
import { watchMoved } from "./follow.ts";
import styles from "./Move.module.css";
import { placeName } from "./placeName.ts";

export default function MovedLink(props: { guildId?: Id; messageId: Id }): JSX.Element {
  const moved = watchMoved(props.guildId, () => props.messageId);
  meetThread(() => moved()?.channel_id);
  function open({ id, guild_id }: Channel): void {
    const message = moved()?.message;
    if (message) jumpTo(message);
    else navigate(`/channels/${guild_id}/${id}`);
  }
  return (
    <Show when={channels[moved()?.channel_id ?? ""]}>
      {(channel) => (
        <button type="button" class={styles.link} onClick={() => open(channel())}>
          {text.view({ place: <bdi>{placeName(channel())}</bdi> })}
        </button>
      )}
    </Show>
  );
}
