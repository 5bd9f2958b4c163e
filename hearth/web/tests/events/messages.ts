// Handlers that maintain histories, and the other lists that hold messages.
import { createRoot } from "solid-js";
import { watchDeletion } from "../../src/store/messages/deletions.ts";
import { expect } from "vitest";
import { MessageFlag } from "../../src/core/api/types.ts";
import { characters, isListCurrent, noteLoaded } from "../../src/store/messages/characters.ts";
import { libraryVersion } from "../../src/store/messages/gifs/library.ts";
import { messages, stretches, view } from "../../src/store/messages/messages.ts";
import { enqueue, outgoingIn } from "../../src/store/messages/outbox.ts";
import { noteSaved, saved } from "../../src/store/messages/saved.ts";
import { noteScheduled, scheduled } from "../../src/store/messages/scheduled.ts";
import { search, setSearch } from "../../src/store/messages/search.ts";
import { ann, bob, cat, FORUM, GROUP, GUILD, loadHistory, M1, M2, M3, message, OTHER_GUILD, OTHER_TEXT, ready, receive, TEXT, THREAD, thread, VOICE } from "../support/session.ts";
import type { Row, Table } from "./table.ts";
import { consentVersion } from "../../src/store/community/archive.ts";
import { lacksPreview, previews } from "../../src/store/messages/previews.ts";

const history = () => stretches[TEXT]?.ids;
const loadedChannels = () => Object.keys(stretches);
const loadThreeChannels = () => [message(M1), message(M2, { channel_id: THREAD }), message(M3, { channel_id: OTHER_TEXT })].forEach((first) => loadHistory(first));
const reply = message(M3, { message_reference: { message_id: M1 }, referenced_message: message(M1) });

const FIRE = { id: null, name: "🔥" };
const TEA = { id: null, name: "🍵" };
/** Custom emojis of different guilds can have the same name. */
const custom = (id: string) => ({ id, name: "blob" });
const reaction = (emoji: object, by = bob) => ({ message_id: M1, user_id: by.id, emoji });
const loadReactions = (...emojis: object[]) => loadHistory(message(M1, { reactions: emojis.map((emoji) => ({ emoji, count: 1, me: false })) }));
const reactions = () => messages[M1]?.reactions?.map(({ emoji, count, me }) => `${emoji.id ?? emoji.name} ${count}${me ? " me" : ""}`);

const vote = (answer: number, by: { id: string }) => ({ message_id: M1, user_id: by.id, answer_id: answer });
const loadPoll = () => loadHistory(message(M1, { poll: { answers: [], results: { answer_counts: [{ id: 1, count: 2, me_voted: true }] } } }));
const votes = () => messages[M1]?.poll?.results?.answer_counts.map(({ count, me_voted }) => `${count}${me_voted ? " me" : ""}`);

const changesResults = (payload: object, expected: string[], ignored?: object): Row => ({ sets, keeps }) => {
  const results = () => search.messages.map(({ content }) => content);
  setSearch({ scope: GUILD, messages: [message(M1, { content: "a" }), message(M2, { content: "b", channel_id: THREAD }), message(M3, { content: "c", channel_id: VOICE })] });
  if (ignored) keeps(ignored, results);
  sets(payload, results, expected);
};

export const savedEntry = (id: string, content: string) => ({
  message: message(id, { content }),
  save_data: { channel_id: TEXT, message_id: id, guild_id: GUILD, saved_at: "", due_at: null, author_summary: "bob", message_summary: content },
});
const changesSaved = (payload: object, expected?: (string | null)[]): Row => ({ sets }) => {
  noteSaved([savedEntry(M1, "a"), savedEntry(M2, "b")]);
  sets(payload, () => saved.list?.map((entry) => entry.message && entry.message.content), expected);
};

const scheduledFor = (id: string, year: string, more = {}) => ({
  id, channel_id: TEXT, scheduled_at: year, content: year, reply_to: null, ping: false, error: null, attachments: [], sticker_items: [], ...more,
});
const schedule = () => scheduled.list?.map(({ content, error }) => error?.message ?? content);
const changesSchedule = (payload: object, expected?: string[]): Row => ({ sets }) => {
  noteScheduled([scheduledFor("1", "2071"), scheduledFor("2", "2072")]);
  sets(payload, schedule, expected);
};

const inGroup = (id: string) => message(id, { channel_id: GROUP, guild_id: undefined });
const preview = () => previews[GROUP]?.id;
const dropsPreview = (payload: object, ignored?: object): Row => ({ sets, keeps }) => {
  receive("MESSAGE_CREATE", inGroup(M2));
  if (ignored) keeps(ignored, preview);
  sets(payload, preview, undefined);
};

export const messageRows: Table = {
  "store/messages/deletions.ts": {
    MESSAGE_DELETE({ sets, keeps }) {
      const isDeleted = createRoot(() => watchDeletion(M1));
      keeps({ id: M2, channel_id: TEXT }, isDeleted);
      sets({ id: M1, channel_id: TEXT }, isDeleted, true);
    },
    MESSAGE_DELETE_BULK({ sets }) {
      sets({ ids: [M1, M2], channel_id: TEXT }, createRoot(() => watchDeletion(M2)), true);
    },
    MESSAGES_RESTORE({ sets }) {
      const isDeleted = createRoot(() => watchDeletion(M1));
      receive("MESSAGE_DELETE", { id: M1, channel_id: TEXT });
      sets({ ids: [M1], channel_id: TEXT }, isDeleted, false);
    },
  },
  "store/messages/previews.ts": {
    READY: dropsPreview(ready()),
    CHANNEL_DELETE: dropsPreview({ id: GROUP }),
    MESSAGE_CREATE({ sets, keeps }) {
      sets(inGroup(M2), preview, M2);
      keeps(inGroup(M1), preview);
      keeps(message(M3), () => previews[TEXT]);
    },
    MESSAGE_UPDATE: dropsPreview(inGroup(M2), inGroup(M1)),
    MESSAGE_DELETE: dropsPreview(inGroup(M2), inGroup(M1)),
    MESSAGE_DELETE_BULK: dropsPreview({ channel_id: GROUP, ids: [M1, M2] }),
    MESSAGES_RESTORE({ sets }) {
      receive("MESSAGE_CREATE", inGroup(M2));
      sets({ channel_id: GROUP, ids: [M1] }, () => lacksPreview(GROUP), true);
    },
  },
  "store/messages/messages.ts": {
    READY({ sets }) {
      loadThreeChannels();
      view(TEXT);
      sets(ready(), () => [loadedChannels(), stretches[TEXT]?.stale], [[TEXT], true]);
      view(TEXT, false);
    },
    MESSAGE_CREATE({ sets, keeps }) {
      keeps(message(M1), history);
      loadHistory(message(M1), message(M3));
      sets(message(M2), history, [M1, M2, M3]);
      keeps(message(M2, { content: "outdated" }), () => [history(), messages[M2]?.content]);
    },
    MESSAGE_UPDATE({ sets, keeps }) {
      loadReactions(FIRE);
      sets(message(M1, { content: "edited", reactions: [] }), () => [messages[M1]?.content, reactions()], ["edited", ["🔥 1"]]);
      loadPoll();
      keeps(message(M1, { poll: { answers: [] } }), votes);
      // The original is not loaded, so the reply shows its own copy.
      loadHistory(reply);
      keeps(message(M2, { content: "edited" }), () => messages[M3]);
      sets(message(M1, { content: "edited" }), () => messages[M3]?.referenced_message?.content, "edited");
    },
    MESSAGE_DELETE({ sets }) {
      loadHistory(message(M1), message(M2), reply);
      sets({ channel_id: TEXT, id: M2 }, () => [history(), messages[M2], messages[M3]?.referenced_message?.id], [[M1, M3], undefined, M1]);
      sets({ channel_id: TEXT, id: M1 }, () => messages[M3]?.referenced_message, null);
    },
    MESSAGE_DELETE_BULK({ sets }) {
      loadHistory(message(M1), message(M2), message(M3));
      sets({ channel_id: TEXT, ids: [M1, M3] }, history, [M2]);
    },
    MESSAGES_RESTORE({ sets }) {
      loadThreeChannels();
      receive("MESSAGE_DELETE", { channel_id: TEXT, id: M1 });
      sets({ channel_id: TEXT, ids: [M1] }, loadedChannels, [THREAD, OTHER_TEXT]);
      loadHistory(message(M1));
      expect(history()).toEqual([M1]);
    },
    MESSAGE_POLL_VOTE_ADD({ sets, keeps }) {
      loadPoll();
      keeps(vote(1, ann), votes);
      sets(vote(2, bob), votes, ["2 me", "1"]);
      sets(vote(2, ann), votes, ["2 me", "2 me"]);
    },
    MESSAGE_POLL_VOTE_REMOVE({ sets }) {
      loadPoll();
      sets(vote(1, bob), votes, ["1 me"]);
      sets(vote(1, ann), votes, ["0"]);
    },
    MESSAGE_REACTION_ADD({ sets, keeps }) {
      loadReactions(FIRE);
      sets(reaction(TEA), reactions, ["🔥 1", "🍵 1"]);
      sets(reaction(TEA, cat), reactions, ["🔥 1", "🍵 2"]);
      sets(reaction(FIRE, ann), reactions, ["🔥 2 me", "🍵 2"]);
      keeps(reaction(FIRE, ann), reactions);
    },
    MESSAGE_REACTION_REMOVE({ sets, keeps }) {
      loadReactions(FIRE, TEA);
      receive("MESSAGE_REACTION_ADD", reaction(FIRE, ann));
      sets(reaction(FIRE, ann), reactions, ["🔥 1", "🍵 1"]);
      keeps(reaction(FIRE, ann), reactions);
      sets(reaction(FIRE), reactions, ["🍵 1"]);
      keeps(reaction(FIRE), reactions);
    },
    MESSAGE_REACTION_REMOVE_ALL({ sets, keeps }) {
      loadReactions(FIRE, TEA);
      keeps({ message_id: M2 }, reactions);
      sets({ message_id: M1 }, reactions, []);
    },
    MESSAGE_REACTION_REMOVE_EMOJI({ sets }) {
      loadReactions(FIRE, TEA, custom("7"), custom("8"));
      sets({ message_id: M1, emoji: FIRE }, reactions, ["🍵 1", "7 1", "8 1"]);
      sets({ message_id: M1, emoji: custom("7") }, reactions, ["🍵 1", "8 1"]);
    },
    GUILD_DELETE({ sets }) {
      loadThreeChannels();
      sets({ id: GUILD }, loadedChannels, [OTHER_TEXT]);
    },
    CHANNEL_DELETE({ sets }) {
      loadThreeChannels();
      sets({ id: TEXT }, loadedChannels, [OTHER_TEXT]);
    },
    THREAD_MEMBERS_UPDATE({ sets, keeps }) {
      loadThreeChannels();
      keeps({ id: THREAD, removed_member_ids: [ann.id] }, loadedChannels);
      receive("THREAD_UPDATE", thread(THREAD, { type: 12, member: {} }));
      sets({ id: THREAD, removed_member_ids: [ann.id] }, loadedChannels, [TEXT, OTHER_TEXT]);
    },
    THREAD_CREATE({ sets, keeps }) {
      loadHistory(message(M1));
      keeps(thread(M1, { parent_id: FORUM }), () => messages[M1]?.flags);
      sets(thread(M1), () => messages[M1]?.flags, MessageFlag.HAS_THREAD);
    },
    THREAD_DELETE({ sets }) {
      loadHistory(message(M1, { flags: MessageFlag.HAS_THREAD | MessageFlag.SILENT }));
      loadHistory(message(M2, { channel_id: M1 }));
      sets({ id: M1 }, () => [loadedChannels(), messages[M1]?.flags], [[TEXT], MessageFlag.SILENT]);
    },
  },
  "store/messages/outbox.ts": {
    MESSAGE_CREATE({ sets, keeps }) {
      const unsent = () => outgoingIn(TEXT).map(({ nonce }) => nonce);
      for (const nonce of ["a", "b"]) enqueue({ nonce, channel_id: TEXT, content: "hello", at: 0 });
      keeps(message(M1, { nonce: "a" }), unsent);
      sets(message(M2, { nonce: "a", author: ann }), unsent, ["b"]);
    },
  },
  "store/messages/search.ts": {
    READY: changesResults(ready({ user: cat }), [], ready()),
    MESSAGE_UPDATE: changesResults(message(M1, { content: "edited" }), ["edited", "b", "c"]),
    MESSAGE_DELETE: changesResults({ channel_id: TEXT, id: M1 }, ["b", "c"]),
    MESSAGE_DELETE_BULK: changesResults({ channel_id: TEXT, ids: [M1, M3] }, ["b"]),
    CHANNEL_DELETE: changesResults({ id: VOICE }, ["a", "b"]),
    THREAD_DELETE: changesResults({ id: THREAD }, ["a", "c"]),
    GUILD_DELETE: changesResults({ id: GUILD }, [], { id: OTHER_GUILD }),
  },
  "store/messages/saved.ts": {
    READY: changesSaved(ready(), undefined),
    SAVED_MESSAGE_CREATE: changesSaved(savedEntry(M3, "c"), ["c", "a", "b"]),
    SAVED_MESSAGE_DELETE: changesSaved({ message_id: M1 }, ["b"]),
    MESSAGE_REMINDER_DUE: changesSaved(savedEntry(M2, "due"), ["a", "due"]),
    MESSAGE_UPDATE: changesSaved(message(M2, { content: "edited" }), ["a", "edited"]),
    MESSAGE_DELETE: changesSaved({ channel_id: TEXT, id: M1 }, [null, "b"]),
    MESSAGE_DELETE_BULK: changesSaved({ channel_id: TEXT, ids: [M3, M2] }, ["a", null]),
  },
  "store/messages/characters.ts": {
    READY({ sets }) {
      noteLoaded([]);
      sets(ready({ has_characters: true }), isListCurrent, false);
      sets(ready(), isListCurrent, true);
    },
    USER_CHARACTERS_UPDATE({ sets }) {
      const character = (id: string, name: string) => ({ id, name, avatar: null, tags: [] });
      const names = () => characters().map(({ name }) => name);
      noteLoaded([character("1", "Kira"), character("2", "Moss")]);
      sets({ id: "2", character: character("2", "Fern") }, names, ["Kira", "Fern"]);
      sets({ id: "1", character: null }, names, ["Fern"]);
      sets({ id: null, character: null }, isListCurrent, false);
    },
  },
  "store/messages/scheduled.ts": {
    READY: changesSchedule(ready(), undefined),
    SCHEDULED_MESSAGE_UPDATE: changesSchedule(scheduledFor("2", "2070"), ["2070", "2071"]),
    SCHEDULED_MESSAGE_REFUSED: changesSchedule(scheduledFor("2", "2072", { error: { message: "Missing Access" } }), ["2071", "Missing Access"]),
    async SCHEDULED_MESSAGE_DELETE(delivery) {
      await changesSchedule({ id: "1" }, ["2072"])(delivery);
      receive("SCHEDULED_MESSAGE_UPDATE", scheduledFor("1", "2071"));
      expect(schedule()).toEqual(["2072"]);
    },
  },
  "store/community/archive.ts": {
    READY: ({ invalidates }) => invalidates(ready(), consentVersion),
    ARCHIVE_CONSENT_UPDATE: ({ invalidates }) => invalidates({}, consentVersion),
  },
  "store/messages/gifs/library.ts": {
    READY: ({ invalidates }) => invalidates(ready(), libraryVersion),
    SERVER_CONFIG_UPDATE: ({ invalidates }) => invalidates({}, libraryVersion),
    USER_GIFS_UPDATE: ({ invalidates }) => invalidates({}, libraryVersion),
  },
};
