// Connects the logged-in person's account and conversations to the API and the stores.
import { request } from "../../api/client.ts";
import { ChannelType, type Id } from "../../core/api/types.ts";
import { Account } from "../../core/e2ee/account.ts";
import { Conversation } from "../../core/e2ee/conversation.ts";
import { unlockTransfer } from "../../core/e2ee/transfer.ts";
import type { Call, KeyStatus, Review } from "../../core/e2ee/types.ts";
import { deviceNow, serverNow } from "../../core/time/serverClock.ts";
import { KEY_TRANSFER, keyStoreOf, type KeyTransfer, noteReview, setKeyStatus } from "../../store/e2ee/keys.ts";
import { channels } from "../../store/guilds/channels.ts";
import { keep, read } from "../../store/shell/kept.ts";
import { myId } from "../../store/users/session.ts";

/** Each write names the state that it replaces, so a late or repeated one changes nothing. */
const call: Call = (method, path, body) => request(method, path, { body, isRepeatable: true });

const MAX_CLOCK_LEAD_MS = 24 * 3_600_000;

/** A retired key signs until this time, so the server must not move it far ahead. */
const now = () => Math.min(serverNow(), deviceNow() + MAX_CLOCK_LEAD_MS);

let account: Account | undefined;
const conversations = new Map<Id, Conversation>();

export function myAccount(): Account {
  const user = myId();
  if (account?.user !== user) {
    account = new Account({ user, store: keyStoreOf(user), call, now });
    conversations.clear();
  }
  return account;
}

/** A DM shows only its first recipient, so a server could hide a reader behind them. */
function shownRecipients(channelId: Id): Id[] {
  const channel = channels[channelId];
  const ids = channel?.recipient_ids ?? [];
  return channel?.type === ChannelType.GROUP_DM ? ids : ids.slice(0, 1);
}

export function conversationOf(channel: Id): Conversation {
  const owner = myAccount();
  let conversation = conversations.get(channel);
  if (!conversation) {
    conversation = new Conversation({
      account: owner,
      channel,
      shown: () => shownRecipients(channel),
      onReview: (review) => noteReview(channel, review),
    });
    conversations.set(channel, conversation);
  }
  return conversation;
}

/** Take the keys that came with a login code. */
async function receiveTransfer(owner: Account): Promise<void> {
  const transfer = read<KeyTransfer | null>(KEY_TRANSFER, null);
  if (transfer?.user !== owner.user) return;
  const state = await unlockTransfer(transfer.data, transfer.passphrase);
  if (state) owner.merge(state);
  keep(KEY_TRANSFER, null);
}

let startedSyncs = 0;
let shownSync = 0;

export async function syncKeys(): Promise<KeyStatus> {
  const owner = myAccount();
  await receiveTransfer(owner);
  startedSyncs += 1;
  const sync = startedSyncs;
  const status = await owner.sync();
  // A slow response describes an earlier state, or an earlier login.
  if (sync > shownSync && owner.user === myId()) {
    shownSync = sync;
    setKeyStatus(status);
  }
  return status;
}

export const reviewConversation = (channel: Id): Promise<Review> => conversationOf(channel).review();
