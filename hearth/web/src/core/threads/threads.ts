// Threads, forums and their posts: their types, and the facts that follow from a channel alone.
import { type Channel, ChannelType, type Id } from "../api/types.ts";

export interface ThreadMetadata {
  archived: boolean;
  /** The last time at which the thread was archived or came back. */
  archive_timestamp: string;
  locked: boolean;
  /** Minutes without a message until the thread is archived. */
  auto_archive_duration: number;
  /** Whether all members of a private thread can add people. */
  invitable?: boolean;
}

/** A person in a thread. `id` is the thread's. */
export interface ThreadMember {
  id?: Id;
  user_id?: Id;
}

/** An emoji of the community by its ID, or a Unicode emoji as `emoji_name`. */
export interface EmojiChoice {
  emoji_id: Id | null;
  emoji_name: string | null;
}

export interface Tag extends EmojiChoice {
  id: Id;
  name: string;
  /** Whether it takes MANAGE_THREADS to set or remove the tag. */
  moderated: boolean;
}

/** The fields that threads and forums add to a channel. */
export interface ThreadFields {
  flags?: number;
  thread_metadata?: ThreadMetadata;
  /** The person's own membership. */
  member?: ThreadMember;
  message_count?: number;
  applied_tags?: Id[];
  /** A post's newest reply. Its author can be a webhook. */
  last_reply?: { id: Id; author_id: Id };
  /** Whether anyone but the author of a post has replied. */
  replied?: boolean;
  solved?: boolean;
  /** The reply that solves a post. Without it, another post does. */
  answer_id?: Id;
  /** Whether the posts of a forum are questions. */
  questions?: boolean;
  available_tags?: Tag[];
  default_reaction_emoji?: EmojiChoice | null;
  /** 0 sorts posts by their last message, 1 by their creation. */
  default_sort_order?: number | null;
  /** 1 is a list, 2 a gallery, and 0 leaves the choice to the client. */
  default_forum_layout?: number;
  default_tag_setting?: "match_some" | "match_all";
  default_auto_archive_duration?: number;
  default_thread_rate_limit_per_user?: number;
}

/** The settings of a channel for its threads, as a request has them. A new tag has no ID. */
export type ThreadDefaults = Omit<ThreadFields, "available_tags"> & { available_tags?: Omit<Tag, "id">[] };

export const ChannelFlag = { PINNED: 1 << 1, REQUIRE_TAG: 1 << 4, HIDE_DOWNLOADS: 1 << 15 } as const;

type Typed = Pick<Channel, "type"> | undefined;

export const isThread = (channel: Typed): boolean => channel !== undefined && channel.type >= 10 && channel.type <= 12;

/** Return whether a channel has posts instead of messages. */
export const isForum = (channel: Typed): boolean => channel?.type === ChannelType.FORUM || channel?.type === ChannelType.MEDIA;

/** Return whether a channel has messages from which threads can start. */
export const hasThreads = (channel: Typed): boolean => channel?.type === ChannelType.TEXT || channel?.type === ChannelType.ANNOUNCEMENT;

export const isArchived = (channel: Channel | undefined): boolean => channel?.thread_metadata?.archived ?? false;

/** Return whether a channel is a thread that the person has not joined, or that is archived. It has no badge. */
export const isAside = (channel: Channel): boolean => isThread(channel) && (!channel.member || isArchived(channel));
