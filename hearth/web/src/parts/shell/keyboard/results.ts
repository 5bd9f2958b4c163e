// The rows of the search box: destinations, commands, settings, messages, and the row that leads on to messages.
import type { Channel } from "../../../core/api/types.ts";
import { splitFilters } from "../../../core/messages/searchSyntax.ts";
import { fit } from "../../../core/text/fit.ts";
import { keys } from "../../../i18n/keys.ts";
import { switcher as text } from "../../../i18n/switcher.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { recentChannels } from "../../../store/shell/prefs.ts";
import { searchMessages } from "../../messages/search/EarlySearch.tsx";
import { DISTINCT_WORD, MIN_PART_LENGTH, type SettingsIndex } from "../settingsIndex.ts";
import type { Command } from "./commands.ts";
import { type Destination, isClearMatch, parseQuery, rankDestinations, WORD_MATCH } from "./destinations.ts";
import { inMainWindow, lastPath, openPath } from "./navigation.ts";
import { findSettings } from "./settingResults.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";

export type Result = Destination | Command;

export const MESSAGES_ID = "messages";
const MAX_COMMANDS = 8;
/** Every community has the same commands. The user adds its name to find a later one. */
const MAX_COMMANDS_PER_NAME = 3;
const MAX_SETTINGS = 5;
const MIN_COMMAND_QUERY_LENGTH = 2;
/** The `fit` of a query that is inside a word of the name. */
const PART_MATCH = 2;

export const isCommand = (result: Result): result is Command => "run" in result;
export const hasFilter = (query: string): boolean => splitFilters(query, () => false).typed.length > 0;

/** Each word must be in a name or the note, and one of them in a name. Scattered letters would match most sentences. */
function matchCommand(command: Command, query: string): (Command & { match: number }) | undefined {
  const { name, aliases, note } = command;
  const words = query.split(/\s+/);
  const matches = (has: (label: string, word: string) => boolean) => {
    const rest = words.filter((word) => ![name, ...aliases].some((label) => has(label, word)));
    return rest.length < words.length && rest.every((word) => has(note, word));
  };
  const hasPart = (label: string, word: string) =>
    fit(label, word) >= (word.length >= MIN_PART_LENGTH || DISTINCT_WORD.test(word) ? PART_MATCH : WORD_MATCH);
  if (!matches(hasPart)) return undefined;
  const isVague = !matches((label, word) => fit(label, word) >= (DISTINCT_WORD.test(word) ? PART_MATCH : WORD_MATCH));
  return { ...command, isVague, match: fit(name, query) };
}

function rankCommands(commands: Command[], query: string, index: SettingsIndex): Command[] {
  const isTooShort = query.length < MIN_COMMAND_QUERY_LENGTH && !DISTINCT_WORD.test(query);
  if (isTooShort || parseQuery(query).prefix) return [];
  const words = query.split(/\s+/);
  const named = [...Map.groupBy(commands, ({ name, aliases }) => [name, ...aliases].join("\n")).entries()]
    .filter(([names]) => words.some((word) => fit(names, word) >= PART_MATCH))
    .flatMap(([, same]) => same.flatMap((command) => matchCommand(command, query) ?? []).slice(0, MAX_COMMANDS_PER_NAME))
    .toSorted((a, b) => Number(a.isImmediate ?? false) - Number(b.isImmediate ?? false) || b.match - a.match)
    .slice(0, MAX_COMMANDS);
  const settings = findSettings(index, commands, query, MAX_SETTINGS);
  return [...named, ...settings].filter(({ id }, at, all) => all.findIndex((other) => other.id === id) === at);
}

function messagesCommand(query: string, current: Channel | undefined): Command {
  const name = query ? text.messages({ query }) : keys.names.search;
  const run = () => {
    if (!inMainWindow()) openPath(lastPath());
    // A filter such as `in:general` names something in the open community. The words for an encrypted conversation stay here.
    searchMessages(query, { everywhere: !hasFilter(query) && !isEncrypted(current?.id ?? "") });
  };
  return { id: MESSAGES_ID, name, aliases: [], note: "", icon: "search", run };
}

/** The data that loads after the box has opened. */
export interface Loaded {
  index?: SettingsIndex;
  messages?: Command[];
}

/** Return the rows for a query. `current` is the conversation on screen. */
export function rankResults(
  destinations: Destination[],
  commands: Command[],
  query: string,
  current?: Channel,
  { index = {}, messages = [] }: Loaded = {},
): Result[] {
  const typed = query.trim();
  const ranked = rankDestinations(destinations, typed, current);
  const search = messagesCommand(typed, current);
  if (hasFilter(typed)) return [search, ...ranked.filter((destination) => isClearMatch(destination, typed))];
  const places = Object.groupBy(ranked, (one) => (isClearMatch(one, typed) ? "clear" : "vague"));
  const actions = Object.groupBy(rankCommands(commands, typed, index), (one) => (one.isVague ? "vague" : "clear"));
  return [places.clear, actions.clear, places.vague, messages, actions.vague, [search]].flatMap((rows): Result[] => rows ?? []);
}

/** Return the row that Enter takes unless the user selects another. */
export function defaultResult(results: Result[], query: string, current?: Channel): Result | undefined {
  // A hasty Enter must not start a call.
  const first = results.find((result) => !isCommand(result) || !(result.isImmediate || result.isVague));
  if (query.trim()) return first;
  // The favorites come first, but Enter returns to the previous conversation.
  const previousId = recentChannels().find((id) => id !== current?.id && channels[id]);
  return results.find((result) => previousId && !isCommand(result) && result.channel?.id === previousId) ?? first;
}
