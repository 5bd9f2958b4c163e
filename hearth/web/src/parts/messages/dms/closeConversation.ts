// Takes a direct message out of the list, with Undo.
import { closeDm } from "../../../actions/users/closeDm.ts";
import type { Channel } from "../../../core/api/types.ts";
import { undoOffer as text } from "../../../i18n/undoOffer.ts";
import { channelName } from "../../../store/guilds/channels.ts";
import { place } from "../../../store/shell/place.ts";
import { navigate } from "../../../ui/router.ts";
import { attempt } from "../../../ui/toast.tsx";
import { sayWithUndo } from "../../../ui/undoOffer.tsx";

export function closeConversation(channel: Channel): void {
  const { id } = channel;
  const recipientIds = [...(channel.recipient_ids ?? [])];
  const name = channelName(channel);
  const wasOpen = place().channel === id;
  if (wasOpen) navigate("/channels/@me", { keepCover: true });
  async function reopen(): Promise<void> {
    await (await import("../../../actions/users/social.ts")).openDm(recipientIds);
    if (wasOpen && !place().channel) navigate(`/channels/@me/${id}`, { keepCover: true });
  }
  void attempt(async () => {
    await closeDm(id);
    sayWithUndo(text.closedDm({ name }), reopen);
  });
}
