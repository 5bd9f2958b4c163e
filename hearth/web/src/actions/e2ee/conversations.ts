// Turns encryption on, adds people to an encrypted conversation, and keeps its review current.
import { request } from "../../api/client.ts";
import { ChannelType, type Id } from "../../core/api/types.ts";
import { questionCard } from "../../core/e2ee/roster.ts";
import { type Card, Doubt, type Question } from "../../core/e2ee/types.ts";
import { e2eeDialogs } from "../../i18n/e2eeDialogs.ts";
import { forgetReview, isEncrypted, keyState } from "../../store/e2ee/keys.ts";
import { channels } from "../../store/guilds/channels.ts";
import { serverConfig } from "../../store/shell/serverConfig.ts";
import { myId } from "../../store/users/session.ts";
import { closeDm } from "../users/closeDm.ts";
import { openDm } from "../users/social.ts";
import { conversationOf, reviewConversation, syncKeys } from "./session.ts";

const latestReviews = new Map<Id, { hasStarted: boolean; done: Promise<void> }>();

/** Wait for a review that starts after this call. Callers share it, and an older one never finishes after it. */
export function recheck(channelId: Id): Promise<void> {
  const latest = latestReviews.get(channelId);
  if (latest && !latest.hasStarted) return latest.done;
  const next = { hasStarted: false, done: run() };
  async function run(): Promise<void> {
    await latest?.done.catch(() => {});
    await new Promise((resolve) => setTimeout(resolve));
    next.hasStarted = true;
    const { questions } = await reviewConversation(channelId);
    // The key's status decides whether the page asks for the current one.
    if (questions.some(({ kind }) => kind === "own")) await syncKeys();
  }
  latestReviews.set(channelId, next);
  return next.done;
}

export async function encryptConversation(channelId: Id): Promise<void> {
  try {
    await conversationOf(channelId).start();
  } finally {
    // A card that is missing now must not stop the first message, once somebody else has started the encryption.
    if (!isEncrypted(channelId)) forgetReview(channelId);
  }
}

export async function requestEncryption(channelId: Id): Promise<void> {
  await request("POST", `/channels/${channelId}/encryption-request`);
}

export const acceptReaders = (channelId: Id, questions: Question[]): Promise<void> => conversationOf(channelId).accept(questions);

async function checkCards(userIds: Id[]): Promise<void> {
  if ((await syncKeys()) !== "ready") throw new Doubt([{ kind: "own", user: myId() }]);
  const answers = await Promise.all(userIds.map((id) => request<{ card: Card | null }>("GET", `/users/${id}/dm-card`)));
  const questions = userIds.flatMap((id, index) => questionCard(keyState().contacts, id, answers[index]?.card ?? null));
  if (questions.length) throw new Doubt(questions);
}

/** Add people to an encrypted group, or start one from an encrypted DM. Return its ID, or throw `Doubt`. */
export async function addReaders(channelId: Id, userIds: Id[]): Promise<Id> {
  const channel = channels[channelId];
  if (channel?.type !== ChannelType.DM) {
    await checkCards(userIds);
    for (const userId of userIds) await conversationOf(channelId).add(userId);
    return channelId;
  }
  if (!serverConfig().encrypted_dms) throw new Error(e2eeDialogs.add.turnedOff);
  const memberIds = [...(channel.recipient_ids?.slice(0, 1) ?? []), ...userIds];
  await checkCards(memberIds);
  const groupId = await openDm(memberIds);
  try {
    // The first roster is trusted, so it must name only the people who were chosen.
    const stranger = channels[groupId]?.recipient_ids?.find((id) => !memberIds.includes(id));
    if (stranger) throw new Doubt([{ kind: "unlisted", user: stranger }]);
    await conversationOf(groupId).start();
  } catch (error) {
    // A plain group that stayed in the list could pass for the encrypted one.
    await closeDm(groupId).catch(() => {});
    throw error;
  }
  return groupId;
}
