// The open dialog, one at a time, and the question that may lie over it.
import { createSignal, type JSX } from "solid-js";
import type { Shared } from "../../core/messages/shared.ts";
import type { Channel, Emoji, Id, Message } from "../../core/api/types.ts";
import type { Spot } from "../../ui/Menu.tsx";
import type { ChannelTab } from "../guilds/channels/channelTabs.ts";

export type Asked =
  | { kind: "add" }
  | { kind: "channel"; guildId: Id; parentId?: Id | null; isCategory?: boolean; sourceId?: Id }
  | { kind: "edit"; channelId: Id; tab?: ChannelTab }
  | { kind: "invite"; channelId: Id }
  | { kind: "notify"; guildId?: Id; channelId?: Id }
  | { kind: "mute"; at: Spot; guildId?: Id; channelId?: Id }
  | { kind: "moderate"; guildId: Id; userId: Id; what: "kick" | "ban" | "timeout" | "messages" | "rename"; reason?: string; seconds?: number }
  | { kind: "person"; guildId: Id; userId: Id }
  | { kind: "access"; guildId: Id; userId: Id }
  | { kind: "claim"; guildId: Id; authorId?: Id }
  | { kind: "viewAs"; guildId: Id }
  | { kind: "channelStatus"; channelId: Id }
  | { kind: "voiceRoom"; channelId: Id }
  | { kind: "attachments"; message: Message }
  | { kind: "stage"; channelId: Id }
  | { kind: "thread"; channelId: Id; message?: Message }
  | { kind: "editThread"; channelId: Id }
  | { kind: "chooseAnswer"; channelId: Id }
  | { kind: "threadPeople"; channelId: Id }
  | { kind: "events"; guildId: Id; eventId?: Id; create?: boolean; startMs?: number }
  | { kind: "dm" }
  | { kind: "group"; channelId: Id }
  | { kind: "people"; channelId: Id }
  | { kind: "encryption"; channelId: Id; isAnswer?: boolean }
  | { kind: "friend"; userId: Id }
  | { kind: "status" }
  | { kind: "folder"; folderId: number }
  | { kind: "remind"; message: Message }
  | { kind: "webhook"; message: Message }
  | { kind: "roleMenu"; guildId: Id; message: Message }
  | { kind: "sharePage"; guildId: Id; message: Message }
  | { kind: "pageHistory"; message: Message }
  | { kind: "poll"; channelId: Id }
  | { kind: "voters"; message: Message }
  | { kind: "move"; source: Channel; messages?: Message[]; onDone?: () => void }
  | { kind: "forward"; messages: Message[]; onDone?: () => void }
  | { kind: "follow"; channelId: Id }
  | { kind: "soundboard" }
  | { kind: "report"; guildId?: Id; userId: Id; message?: Message }
  | { kind: "contact"; guildId: Id; channelId: Id }
  | { kind: "deleteGuild"; guildId: Id }
  | { kind: "keys" }
  | { kind: "scheduled" }
  | { kind: "welcome"; guildId: Id; step: "rules" | "roles" | "guide"; first?: boolean }
  | { kind: "requests"; guildId?: Id }
  | { kind: "share"; shared: Shared }
  | { kind: "quote"; message: Message }
  | { kind: "reactors"; message: Message; emoji?: Emoji };

const [dialog, setDialog] = createSignal<Asked | null>(null);
export { dialog };

export function openDialog(asked: Asked): void {
  setDialog(asked);
}

export function closeDialog(): void {
  setDialog(null);
}

/** A question before something is deleted or left. */
export interface Question {
  /** Names the thing: "Delete #kiln?" */
  title: string;
  /** Says what happens. */
  text: string;
  /** The verb on the button. */
  action: string;
  /** A name to type first, for what nobody can restore. */
  typed?: string;
  /** More to read before the answer, such as the effects of a dry run. */
  details?: () => JSX.Element;
  /** Whether the action deletes nothing. Its button then has no warning colour. */
  harmless?: boolean;
  /** The words in place of "Cancel". */
  cancel?: string;
  run: () => Promise<unknown>;
}

const [question, setQuestion] = createSignal<Question | null>(null);
export { question };

/** Ask before doing something that cannot be undone. The open dialog stays below the question. */
export function confirm(asked: Question): void {
  setQuestion(asked);
}

export function dropQuestion(): void {
  setQuestion(null);
}
