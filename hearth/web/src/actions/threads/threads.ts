// Actions on threads and posts: start, find, change and delete them, and manage their members.
import { batch } from "solid-js";
import { request } from "../../api/client.ts";
import { contentFields, type MessageIntent } from "../../core/messages/editor/shorthand.ts";
import type { PostStatus } from "../../core/threads/answers.ts";
import type { ThreadMember } from "../../core/threads/threads.ts";
import { type Channel, ChannelType, type Id, type Member, type Message, MessageFlag, type User, type Character } from "../../core/api/types.ts";
import { bridgedChannel, channels, expectThreads, noteThreads } from "../../store/guilds/channels.ts";
import { noteMember } from "../../store/guilds/guilds.ts";
import { apply } from "../../store/index.ts";
import { leaving } from "../../store/shell/place.ts";
import { myId } from "../../store/users/session.ts";
import { learn } from "../../store/users/users.ts";
import { dropUpload, uploadsIn } from "../../store/messages/uploads.ts";
import { resolveNames } from "../messages/editor/mentions.ts";
import { meetMembers } from "../messages/messages.ts";
import { attachmentsOf, sent } from "../messages/send.ts";

/** Threads in a page of a list, and members in a page of theirs. Both are the server's maximum. */
const PAGE = 25;
const MEMBERS_PAGE = 100;

function started(made: Channel): Channel {
  noteThreads([{ member: { user_id: myId() }, ...made }]);
  return made;
}

export async function startFromMessage(message: Message, name: string): Promise<Channel> {
  return started(await request("POST", `/channels/${message.channel_id}/messages/${message.id}/threads`, { body: { name } }));
}

/** Start a thread without a message. With `invitable` it is private, and the value says whether members can add people. */
export async function startThread(parent: Channel, name: string, invitable?: boolean): Promise<Channel> {
  const open = parent.type === ChannelType.ANNOUNCEMENT ? ChannelType.ANNOUNCEMENT_THREAD : ChannelType.PUBLIC_THREAD;
  const type = invitable === undefined ? open : ChannelType.PRIVATE_THREAD;
  return started(await request("POST", `/channels/${parent.id}/threads`, { body: { name, type, invitable } }));
}

/** Create a post with the files that were attached in its forum. */
export async function createPost(forum: Channel, name: string, text: MessageIntent & { character?: Character }, tags: Id[], consent: boolean): Promise<Channel> {
  const files = uploadsIn(forum.id);
  const content = await resolveNames(text.content, forum.id);
  const message = { ...contentFields(content), character_id: text.character?.id, flags: text.silent ? MessageFlag.SILENT : 0, attachments: attachmentsOf(files.map(sent)), archive_consent: consent, bridge_consent: Boolean(bridgedChannel(forum)) };
  const { message: _, ...made } = await request<Channel & { message: Message }>("POST", `/channels/${forum.id}/threads`, {
    body: { name, message, applied_tags: tags },
    // A wait in slow mode can take hours. The form shows the reason instead.
    limited: (_, why) => {
      throw why;
    },
  });
  for (const one of files) dropUpload(one.key);
  return started(made);
}

export interface ThreadChange {
  name?: string;
  /** Whether the notice of a public archive was shown while `name` was typed. */
  archive_consent?: boolean;
  archived?: boolean;
  locked?: boolean;
  invitable?: boolean;
  auto_archive_duration?: number;
  rate_limit_per_user?: number;
  flags?: number;
  applied_tags?: Id[];
}

export async function changeThread(id: Id, change: ThreadChange): Promise<void> {
  const noteResponse = expectThreads();
  noteResponse([await request<Channel>("PATCH", `/channels/${id}`, { body: change })]);
}

export async function deleteThread(id: Id): Promise<void> {
  await request("DELETE", `/channels/${id}`);
  leaving(id);
}

export async function addToThread(id: Id, userId: Id): Promise<void> {
  await request("PUT", `/channels/${id}/thread-members/${userId === myId() ? "@me" : userId}`);
  apply("THREAD_MEMBERS_UPDATE", { id, added_members: [{ id, user_id: userId }] });
}

export async function removeFromThread(id: Id, userId: Id): Promise<void> {
  await request("DELETE", `/channels/${id}/thread-members/${userId === myId() ? "@me" : userId}`);
  apply("THREAD_MEMBERS_UPDATE", { id, removed_member_ids: [userId] });
}

/** Return the IDs of all members of a thread. */
export async function listThreadMembers(id: Id, guildId: Id): Promise<Id[]> {
  const ids: Id[] = [];
  for (;;) {
    const query = { with_member: true, limit: MEMBERS_PAGE, after: ids.at(-1) };
    const page = await request<{ user_id: Id; member?: Member }[]>("GET", `/channels/${id}/thread-members`, { query });
    batch(() => page.forEach(({ member }) => member && noteMember(guildId, member)));
    ids.push(...page.map((one) => one.user_id));
    if (page.length < MEMBERS_PAGE) return ids;
  }
}

export interface ThreadQuery {
  name?: string;
  /** Words in the name or in a message. */
  text?: string;
  /** A title. The results are ranked by the words that they share with it. */
  similar_to?: string;
  status?: PostStatus;
  limit?: number;
  /** Without it, both active and archived threads are found. */
  archived?: boolean;
  tag?: Id[];
  tag_setting?: string;
  sort_by: "last_message_time" | "creation_time" | "archive_time";
}

export interface FoundThreads {
  threads: Channel[];
  members: ThreadMember[];
  has_more: boolean;
  first_messages?: Message[];
  /** With `text`, one message of each thread that has its words. */
  matching_messages?: Message[];
  /** With `text`, whether some messages can't be searched yet. */
  doing_deep_historical_index?: boolean;
  /** The authors of posts and of their last replies. */
  users?: User[];
}

/** Return a page of a channel's threads, the newest first. The threads are in the store afterwards. */
export async function findThreads(parentId: Id, query: ThreadQuery, offset: number): Promise<FoundThreads> {
  const noteFound = expectThreads();
  const found = await request<FoundThreads>("GET", `/channels/${parentId}/threads/search`, {
    query: { limit: PAGE, ...query, name: query.name || undefined, sort_order: "desc", offset },
  });
  batch(() => found.users?.forEach(learn));
  noteFound(found.threads.map((one) => ({ ...one, member: found.members.find((each) => each.id === one.id) })));
  meetMembers(channels[parentId]?.guild_id, found.threads.flatMap((one) => [one.owner_id ?? [], one.last_reply?.author_id ?? []].flat()));
  return found;
}
