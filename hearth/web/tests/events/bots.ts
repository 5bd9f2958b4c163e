// Handlers for commands, interactions and integrations.
import { expect } from "vitest";
import { MessageFlag } from "../../src/core/api/types.ts";
import { botChanges } from "../../src/store/bots/bots.ts";
import { changesOf, keepIndex, type Known } from "../../src/store/bots/commands.ts";
import { withEphemeral } from "../../src/store/messages/ephemeral.ts";
import { awaitOutcome, begin, commandsIn, fail, lastAnswer, modal, type Outcome } from "../../src/store/bots/interactions.ts";
import { messages } from "../../src/store/messages/messages.ts";
import { webhookChanges } from "../../src/store/webhooks/webhooks.ts";
import { ann, bob, cat, channel, GUILD, guild, M1, M2, M3, message, NEW, OTHER_GUILD, ready, receive, ROLE, role, storedChannel, TEXT } from "../support/session.ts";
import type { Row, Table } from "./table.ts";

const commandVersion = () => changesOf(GUILD);
const ephemeral = (id: string, more = {}) => message(id, { flags: MessageFlag.EPHEMERAL, ...more });
const ephemeralIds = () => withEphemeral(TEXT, []);
const usedBy = (account: object) => ({ interaction_metadata: { user: account } });
const runCommand = (key: string) => begin({ key, channelId: TEXT, command: { name: "ping", type: 1 }, retry() {} });
const commands = () => commandsIn(TEXT).map(({ key }) => key);

function awaitInteraction(): Outcome[] {
  const outcomes: Outcome[] = [];
  awaitOutcome("mine", (outcome) => outcomes.push(outcome));
  return outcomes;
}

const concludes = (payload: object, expected: Outcome): Row => ({ sets, keeps }) => {
  const outcomes = awaitInteraction();
  keeps({ ...payload, nonce: "another window's" }, () => outcomes);
  sets({ ...payload, nonce: "mine" }, () => outcomes, [expected]);
  keeps({ ...payload, nonce: "mine" }, () => outcomes);
};
const choices = [{ name: "Tea", value: "tea" }];

export const botRows: Table = {
  "store/bots/bots.ts": {
    GUILD_INTEGRATIONS_UPDATE: ({ invalidates }) => invalidates({ guild_id: GUILD }, () => botChanges[GUILD]),
    GUILD_ROLE_UPDATE: ({ invalidates }) => invalidates({ guild_id: GUILD, role: role(ROLE, "Bot") }, () => botChanges[GUILD]),
  },
  "store/webhooks/webhooks.ts": {
    WEBHOOKS_UPDATE: ({ invalidates }) => invalidates({ guild_id: GUILD, channel_id: TEXT }, webhookChanges),
  },
  "store/bots/commands.ts": {
    READY: ({ invalidates }) => invalidates(ready(), commandVersion),
    GUILD_CREATE: ({ invalidates }) => invalidates(guild(GUILD), commandVersion),
    GUILD_APPLICATION_COMMAND_INDEX_UPDATE({ invalidates, keeps }) {
      keeps({ guild_id: OTHER_GUILD }, commandVersion);
      invalidates({ guild_id: GUILD }, commandVersion);
    },
    CHANNEL_CREATE({ invalidates, keeps }) {
      keeps(channel(NEW), commandVersion);
      const ping = { id: "8", application_id: "7", type: 1, name: "ping", description: "Replies" };
      const index = { version: "1", applications: [{ id: "7", name: "Ponger", bot: cat }], application_commands: [ping] };
      keepIndex(GUILD, index as unknown as Known["index"], commandVersion());
      invalidates(channel(NEW), commandVersion);
    },
  },
  "store/messages/ephemeral.ts": {
    READY({ sets, keeps }) {
      receive("MESSAGE_CREATE", ephemeral(M1));
      keeps(ready(), ephemeralIds);
      sets(ready({ user: cat }), () => [ephemeralIds(), messages[M1]], [[], undefined]);
    },
    EPHEMERAL_MESSAGE_CREATE({ sets, keeps }) {
      keeps(message(M1), ephemeralIds);
      sets(ephemeral(M2), () => [ephemeralIds(), messages[M2]?.content, storedChannel(TEXT).last_message_id], [[M2], "hello", M1]);
    },
    MESSAGE_DELETE({ sets }) {
      for (const id of [M1, M2]) receive("MESSAGE_CREATE", ephemeral(id));
      sets({ channel_id: TEXT, id: M1 }, ephemeralIds, [M2]);
    },
  },
  "store/bots/interactions.ts": {
    READY({ sets, keeps }) {
      runCommand("waiting");
      keeps(ready(), commands);
      sets(ready({ user: cat }), commands, []);
    },
    MESSAGE_CREATE({ sets, keeps }) {
      ["waiting", "failed"].forEach(runCommand);
      fail("failed", "The bot is offline.");
      keeps(message(M1), commands);
      sets(message(M2, { author: ann }), commands, ["waiting"]);
    },
    MESSAGE_UPDATE({ sets, keeps }) {
      keeps(message(M1, usedBy(ann)), lastAnswer);
      receive("MESSAGE_CREATE", message(M2, { ...usedBy(ann), flags: MessageFlag.LOADING }));
      sets(message(M2, usedBy(ann)), () => lastAnswer()?.id, M2);
    },
    EPHEMERAL_MESSAGE_CREATE({ sets, keeps }) {
      keeps(ephemeral(M1, usedBy(bob)), lastAnswer);
      sets(ephemeral(M3, usedBy(ann)), () => lastAnswer()?.id, M3);
    },
    async INTERACTION_CREATE({ eventuallySets }) {
      const [outcomes, start] = [awaitInteraction(), Date.now()];
      await eventuallySets({ nonce: "mine", answer_seconds: 60 }, () => outcomes, [{ answered: false }]);
      expect(Date.now() - start).toBeGreaterThan(60_000);
    },
    INTERACTION_SUCCESS: concludes({}, { answered: true }),
    INTERACTION_FAILURE: concludes({ offline: true }, { answered: false, offline: true }),
    APPLICATION_COMMAND_AUTOCOMPLETE_RESPONSE: concludes({ choices }, { answered: true, choices }),
    INTERACTION_MODAL_CREATE({ sets, keeps }) {
      awaitInteraction();
      keeps({ nonce: "another window's", title: "Order" }, modal);
      sets({ nonce: "mine", title: "Order" }, () => modal()?.title, "Order");
    },
  },
};
