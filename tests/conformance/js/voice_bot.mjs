// A bot with unmodified @discordjs/voice. See tests/support/dave/library_bots.py.
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import * as voice from "@discordjs/voice";
import { Client, GatewayIntentBits } from "discord.js";

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const { url, token, channel, frames } = JSON.parse((await lines.next()).value);
const intents = [GatewayIntentBits.Guilds, GatewayIntentBits.GuildVoiceStates];
const client = new Client({ intents, rest: url ? { api: `${url}/api` } : {} });
await Promise.all([once(client, "clientReady"), client.login(token)]);

const { guild } = client.channels.cache.get(channel);
const call = voice.joinVoiceChannel({ channelId: channel, guildId: guild.id, adapterCreator: guild.voiceAdapterCreator, selfDeaf: false });
let heard = {};
call.on("error", console.error);
call.receiver.speaking.on("start", (user) => {
  if (call.receiver.subscriptions.has(user)) return;
  const stream = call.receiver.subscribe(user).on("error", console.error);
  stream.on("data", (frame) => (heard[user] ??= []).push(frame.toString("hex")));
});
await voice.entersState(call, voice.VoiceConnectionStatus.Ready, 60_000);

function* playlist() {
  for (;;) for (const frame of frames) yield Buffer.from(frame, "hex");
}
const player = voice.createAudioPlayer();
call.subscribe(player);
player.play(voice.createAudioResource(Readable.from(playlist()), { inputType: voice.StreamType.Opus }));

while (!(await lines.next()).done) {
  console.log(JSON.stringify({ privacy_code: call.voicePrivacyCode || null, heard }));
  heard = {};
}
process.exit();
