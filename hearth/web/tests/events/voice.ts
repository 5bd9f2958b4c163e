// Handlers that maintain voice states, calls and stages.
import { expect, vi } from "vitest";
import "../../src/actions/voice/remotes/receiver.ts";
import { connectionIs } from "../../src/store/users/session.ts";
import "../../src/store/voice/soundboard.ts";
import { calls, knocks, own, ownEnded, ownIs, joinRefused, refused, renewed, ringing, server, stages, voiceOf } from "../../src/store/voice/voice.ts";
import { setSounds } from "../../src/store/voice/voiceDevice.ts";
import { ann, bob, cat, GROUP, GUILD, guild, NEW, OTHER_GUILD, ready, receive, VOICE } from "../support/session.ts";
import type { Row, Table } from "./table.ts";
import { channelStatuses } from "../../src/store/voice/channelStatus.ts";

const state = ({ id }: { id: string }, more = {}) => ({ user_id: id, guild_id: GUILD, channel_id: VOICE, session_id: id, ...more });
const stage = (topic: string, more = {}) => ({ guild_id: GUILD, channel_id: VOICE, topic, ...more });
const connectedTo = (id: string) => [bob, cat].filter((account) => voiceOf(id, account.id)).map(({ username }) => username);
const summary = () => ({
  guild: connectedTo(GUILD), group: connectedTo(GROUP), calls: Object.keys(calls), ringing: ringing(), stages: Object.values(stages).map(({ topic }) => topic),
});
const NO_CALL = { group: [], calls: [], ringing: [] };
const activeGuild = guild(GUILD, { voice_states: [state(cat)], stage_instances: [stage("quiz")] });

/** Start with bob on one of two stages and cat calling the group. Each step changes only the given parts of the summary. */
const changes = (...steps: [payload: object, change: Partial<ReturnType<typeof summary>>][]): Row => ({ sets }) => {
  receive("VOICE_STATE_UPDATE", state(bob));
  receive("STAGE_INSTANCE_CREATE", stage("talk"));
  receive("STAGE_INSTANCE_CREATE", stage("other", { guild_id: OTHER_GUILD, channel_id: "22" }));
  receive("CALL_CREATE", { channel_id: GROUP, ringing: [ann.id], voice_states: [state(cat, { channel_id: GROUP })] });
  for (const [payload, change] of steps) sets(payload, summary, { ...summary(), ...change });
};

const changesStatus = (payload: object, expected?: string): Row => ({ sets }) => {
  receive("CHANNEL_STATUSES", { guild_id: GUILD, channels: [{ id: VOICE, status: "chess" }] });
  sets(payload, () => channelStatuses[VOICE], expected);
};

export const voiceRows: Table = {
  "store/voice/channelStatus.ts": {
    READY: changesStatus(ready()),
    GUILD_CREATE: changesStatus(activeGuild),
    CHANNEL_DELETE: changesStatus({ id: VOICE }),
    CHANNEL_STATUSES: changesStatus({ guild_id: GUILD, channels: [] }, ""),
    VOICE_CHANNEL_STATUS_UPDATE: changesStatus({ id: VOICE, status: "go" }, "go"),
  },
  "store/voice/voice.ts": {
    async READY(delivery) {
      delivery.invalidates(ready(), renewed);
      await changes([ready({ guilds: [activeGuild] }), { ...NO_CALL, guild: ["cat"], stages: ["quiz"] }])(delivery);
    },
    GUILD_CREATE: changes([activeGuild, { guild: ["cat"], stages: ["quiz", "other"] }]),
    GUILD_DELETE: changes([{ id: GUILD }, { guild: [], stages: ["other"] }]),
    CHANNEL_DELETE: changes([{ id: GROUP }, NO_CALL], [{ id: VOICE }, { stages: ["other"] }]),
    STAGE_INSTANCE_CREATE: changes([stage("quiz", { channel_id: NEW }), { stages: ["talk", "other", "quiz"] }]),
    STAGE_INSTANCE_UPDATE: changes([stage("quiz"), { stages: ["quiz", "other"] }]),
    STAGE_INSTANCE_DELETE: changes([stage("talk"), { stages: ["other"] }]),
    VOICE_STATE_UPDATE: changes(
      [state(cat, { guild_id: null, channel_id: null }), { group: [] }],
      [state(cat), { guild: ["bob", "cat"] }],
      [state(bob, { channel_id: null }), { guild: ["cat"] }],
    ),
    VOICE_SERVER_UPDATE({ sets }) {
      const address = { token: "token", endpoint: "localhost" };
      sets({ ...address, guild_id: GUILD, channel_id: VOICE }, server, { ...address, home: GUILD });
      sets({ ...address, guild_id: null, channel_id: GROUP }, server, { ...address, home: GROUP });
    },
    VOICE_REJOIN_REFUSED({ sets }) {
      const refusal = { session_id: "lost", reason: "full" };
      sets(refusal, refused, refusal);
    },
    VOICE_JOIN_REFUSED({ sets }) {
      const refusal = { channel_id: VOICE, reason: "rooms" };
      sets(refusal, joinRefused, refusal);
    },
    GUEST_KNOCKS_UPDATE({ sets }) {
      const waiting = [{ id: "1", name: "Maya" }];
      ownIs({ phase: "connected", guildId: GUILD, channelId: VOICE });
      sets({ guild_id: GUILD, channel_id: VOICE, knocks: waiting }, knocks, waiting);
      // Nobody tells those who have left that a knock is over.
      receive("VOICE_STATE_UPDATE", state(ann, { channel_id: null }));
      expect(knocks()).toEqual([]);
      ownEnded();
    },
    CALL_CREATE({ sets }) {
      const call = { channel_id: GROUP, ringing: [ann.id], voice_states: [state(bob, { channel_id: GROUP })] };
      sets(call, () => [ringing(), connectedTo(GROUP)], [[GROUP], ["bob"]]);
    },
    CALL_UPDATE: changes([{ channel_id: GROUP, ringing: [bob.id] }, { ringing: [] }]),
    CALL_DELETE: changes([{ channel_id: GROUP }, NO_CALL]),
  },
  "store/voice/soundboard.ts": {
    VOICE_CHANNEL_EFFECT_SEND({ sets, keeps }) {
      const play = vi.spyOn(HTMLMediaElement.prototype, "play").mockResolvedValue();
      const played = () => (play.mock.contexts as HTMLAudioElement[]).map((audio) => [audio.getAttribute("src"), audio.volume]);
      const effect = { channel_id: VOICE, user_id: bob.id, sound_id: "7", sound_volume: 0.5 };
      ownIs({ phase: "connected", guildId: GUILD, channelId: VOICE });
      sets(effect, played, [["/cdn/soundboard-sounds/7", 0.35]]);
      keeps({ ...effect, channel_id: NEW }, played);
      receive("RELATIONSHIP_ADD", { id: cat.id, type: 2 });
      keeps({ ...effect, user_id: cat.id }, played);
      ownIs({ selfDeaf: true });
      keeps(effect, played);
    },
  },
  "actions/voice/remotes/receiver.ts": {
    VOICE_REMOTE_SIGNAL({ sets, keeps }) {
      const signal = { remote_id: "1", auth_session_id_hash: "here", action: "mute", sent_at_ms: Date.now() };
      setSounds(false);
      connectionIs("ready");
      receive("AUTH_SESSION_CHANGE", signal);
      ownIs({ phase: "connected" });
      keeps({ ...signal, auth_session_id_hash: "elsewhere" }, () => own.selfMute);
      sets(signal, () => own.selfMute, true);
    },
  },
};
