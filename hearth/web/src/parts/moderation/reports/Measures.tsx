// The buttons with which a moderator acts on a caught or reported person, and on their message.
import { For, type JSX, Show } from "solid-js";
import { messageExists } from "../../../actions/messages/exists.ts";
import { remove } from "../../../actions/messages/messages.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import type { Permission } from "../../../core/guilds/permissions.ts";
import { cases } from "../../../i18n/cases.ts";
import { channels, may, mayIn } from "../../../store/guilds/channels.ts";
import { watchDeletion } from "../../../store/messages/deletions.ts";
import { myId } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import { navigate } from "../../../ui/router.ts";
import { say } from "../../../ui/toast.tsx";
import { rankOf } from "../members/rights.ts";
import { confirm, openDialog } from "../../shell/dialogs.ts";
import { isFormerGuest } from "../../users/rights.ts";
import styles from "./cases.module.css";

const text = cases.measures;
const MEASURES = [["timeout", "MODERATE_MEMBERS"], ["kick", "KICK_MEMBERS"], ["ban", "BAN_MEMBERS"]] as const;

export function Measures(props: { guildId: Id; userId?: Id; channelId?: Id | null; messageId?: Id | null; rename?: boolean }): JSX.Element {
  const { channelId, messageId } = props;
  // The client does not know every archived thread.
  const mayThere = (permission: Permission) => (channels[channelId ?? ""] ? may(channels[channelId ?? ""], permission) : mayIn(props.guildId, permission));
  const wasDeleted = watchDeletion(messageId ?? "");
  const canLookUp = Boolean(channelId && messageId) && mayThere("READ_MESSAGE_HISTORY");
  const [exists] = createBackgroundResource(canLookUp, () => messageExists(channelId as Id, messageId as Id));
  const isGone = () => wasDeleted() || loaded(exists) === false;
  const run = () => remove({ id: props.messageId, channel_id: props.channelId } as Message).then(() => say(text.deleted));
  const below = () => props.userId && !isFormerGuest(props.guildId, props.userId) && rankOf(props.guildId, myId()) > rankOf(props.guildId, props.userId);
  const offered = () => [...(props.rename ? [["rename", "MANAGE_NICKNAMES"] as const] : []), ...MEASURES].filter(([, needs]) => below() && mayIn(props.guildId, needs));
  return (
    <div class={styles.measures} data-free>
      <Show when={props.messageId && !isGone()} fallback={isGone() && <span class="soft">{text.gone}</span>}>
        <Button kind="quiet" onClick={() => navigate(`/channels/${props.guildId}/${props.channelId}/${props.messageId}`)}>
          {text.jump}
        </Button>
        <Show when={mayThere("MANAGE_MESSAGES")}>
          <Button kind="quiet" onClick={() => confirm({ title: text.deleteTitle, text: text.deleteText, action: text.delete, run })}>
            {text.delete}
          </Button>
        </Show>
      </Show>
      <For each={offered()}>
        {([what]) => (
          <Button kind="quiet" onClick={() => openDialog({ kind: "moderate", guildId: props.guildId, userId: props.userId as Id, what })}>
            {text[what]}
          </Button>
        )}
      </For>
    </div>
  );
}
