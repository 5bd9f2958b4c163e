// Runs commands, and brings a refused one back to the composer with its errors.
import type { Entry } from "../../../core/bots/commands.ts";
import type { Collected } from "../../../core/bots/commandValues.ts";
import { reasonOf, Refusal } from "../../../core/api/refusal.ts";
import type { Id } from "../../../core/api/types.ts";
import { commands as words } from "../../../i18n/commands.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { type CommandDraft, commandDraft, outdate, setCommandDraft } from "../../../store/bots/commands.ts";
import { say } from "../../../ui/toast.tsx";
import { runCommand } from "../../../actions/bots/interactions.ts";

/** The codes for an unknown application, an unknown command, and missing permissions. */
const UNAVAILABLE = [10002, 10063, 50013];

/** Return why a command was refused. If the reason is that the commands have changed, load them again. */
function explain(channelId: Id, error: unknown, withFiles = false): string {
  const outdated = error instanceof Refusal && "data" in error.fields;
  const gone = error instanceof Refusal && UNAVAILABLE.includes(error.code);
  if (outdated || gone) outdate(channels[channelId]?.guild_id ?? channelId);
  // With files, the missing permission can be that to attach them.
  return outdated ? words.changed : gone && !withFiles ? words.gone : reasonOf(error);
}

/** Run a command whose fields are valid. The composer is free at once. */
export async function runDraft(channelId: Id, draft: CommandDraft, { options, files, optionAt }: Collected): Promise<void> {
  const reopen = (errors = new Map<string, string>()) => setCommandDraft(channelId, { ...draft, errors });
  setCommandDraft(channelId, undefined);
  try {
    await runCommand({ channelId, command: draft.entry.command, options, files, consent: draft.consent }, () => reopen());
  } catch (error) {
    const why = explain(channelId, error, files.length > 0);
    const fields = error instanceof Refusal ? Object.entries(error.fields) : [];
    const errors = new Map(fields.map(([path, text]): [string, string] => (optionAt(path) ? [optionAt(path) as string, text] : ["", why])));
    if (commandDraft(channelId)) say(why, true);
    else reopen(errors.size ? errors : new Map([["", why]]));
  }
}

/** Run a command on a user or a message. */
export async function runFromMenu(channelId: Id, { command }: Entry, targetId: Id): Promise<void> {
  await runCommand({ channelId, command, targetId }).catch((error) => say(explain(channelId, error), true));
}
