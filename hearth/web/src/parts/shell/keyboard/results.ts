// The rows of the search box: destinations, commands, and the row that leads on to messages.
import type { Channel } from "../../../core/api/types.ts";
import { splitFilters } from "../../../core/messages/searchSyntax.ts";
import { fit } from "../../../core/text/fit.ts";
import { UNSPACED } from "../../../core/text/words.ts";
import { keys } from "../../../i18n/keys.ts";
import { switcher as text } from "../../../i18n/switcher.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { recentChannels } from "../../../store/shell/prefs.ts";
import { searchMessages } from "../../messages/search/EarlySearch.tsx";
import type { Command } from "./commands.ts";
import { type Destination, isClearMatch, parseQuery, rankDestinations, WORD_MATCH } from "./destinations.ts";
import { inMainWindow, lastPath, openPath } from "./navigation.ts";

export type Result = Destination | Command;

export const MESSAGES_ID = "messages";
const MAX_COMMANDS = 8;
const MIN_COMMAND_QUERY_LENGTH = 2;
/** The `fit` of a query that is inside a word of the name. */
const PART_MATCH = 2;
/** These count inside a word too: German has compounds, and Japanese has no spaces. */
const DISTINCT_WORD = new RegExp(`.{5}|[${UNSPACED}]`, "u");

export const isCommand = (result: Result): result is Command => "run" in result;
export const hasFilter = (query: string): boolean => splitFilters(query, () => false).typed.length > 0;

/** Each word must be in a name or the note, and one of them in a name. Scattered letters would match most sentences. */
function scoreCommand({ name, aliases, note }: Command, query: string): number {
  const has = (label: string, word: string) => fit(label, word) >= (DISTINCT_WORD.test(word) ? PART_MATCH : WORD_MATCH);
  const words = query.split(/\s+/);
  const rest = words.filter((word) => ![name, ...aliases].some((label) => has(label, word)));
  if (rest.length === words.length || !rest.every((word) => has(note, word))) return 0;
  return Math.max(fit(name, query), 1);
}

function rankCommands(commands: Command[], query: string): Command[] {
  if (query.length < MIN_COMMAND_QUERY_LENGTH || parseQuery(query).prefix) return [];
  return commands
    .map((command) => ({ command, match: scoreCommand(command, query) }))
    .filter(({ match }) => match)
    .toSorted((a, b) => Number(a.command.isImmediate ?? false) - Number(b.command.isImmediate ?? false) || b.match - a.match)
    .slice(0, MAX_COMMANDS)
    .map(({ command }) => command);
}

function messagesCommand(query: string): Command {
  const name = query ? text.messages({ query }) : keys.names.search;
  const run = () => {
    if (!inMainWindow()) openPath(lastPath());
    searchMessages(query);
  };
  return { id: MESSAGES_ID, name, aliases: [], note: "", icon: "search", run };
}

/** Return the rows for a query. `current` is the conversation on screen. */
export function rankResults(destinations: Destination[], commands: Command[], query: string, current?: Channel): Result[] {
  const typed = query.trim();
  const ranked = rankDestinations(destinations, typed, current);
  const messages = messagesCommand(typed);
  if (hasFilter(typed)) return [messages, ...ranked.filter((destination) => isClearMatch(destination, typed))];
  const { clear = [], vague = [] } = Object.groupBy(ranked, (one) => (isClearMatch(one, typed) ? "clear" : "vague"));
  return [...clear, ...rankCommands(commands, typed), ...vague, messages];
}

/** Return the row that Enter takes unless the user selects another. */
export function defaultResult(results: Result[], query: string, current?: Channel): Result | undefined {
  // A hasty Enter must not start a call.
  const first = results.find((result) => !isCommand(result) || !result.isImmediate);
  if (query.trim()) return first;
  // The favorites come first, but Enter returns to the previous conversation.
  const previousId = recentChannels().find((id) => id !== current?.id && channels[id]);
  return results.find((result) => previousId && !isCommand(result) && result.channel?.id === previousId) ?? first;
}
