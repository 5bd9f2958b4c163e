"""discord.js uses polls, forwards, announcement channels and the soundboard."""

from hearth.core.messages.models import MessageFlag
from tests.support.conformance.discord_js import JsGuildEnv
from tests.support.samples.audio_video import mp3


async def test_polls_forwards_and_announcements(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const asked = await channel.send({poll: {question: {text: "Tea?"}, duration: 1,
          answers: [{text: "Yes", emoji: "🍵"}], allowMultiselect: false}});
        const voters = await asked.poll.answers.get(1).voters.fetch();
        const ended = await asked.poll.end();
        const news = await guild.channels.create({name: "news", type: 5});
        await news.addFollower(channel);
        const published = await (await news.send("Hello")).crosspost();
        const flags = (await published.fetch(true)).flags.bitfield;
        const forward = await published.forward(channel);
        return [voters.size, ended.poll.resultsFinalized, flags,
          (await channel.fetchWebhooks()).first().sourceChannel.name,
          forward.messageSnapshots.first().content];
        """,
    )
    assert result == [0, True, MessageFlag.CROSSPOSTED, "news", "Hello"]


async def test_soundboard(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const file = Buffer.from(values.file, "hex");
        const made = await guild.soundboardSounds.create({name: "honk", file, volume: 0.5});
        await made.edit({name: "horn"});
        const wanted = {soundboardSound: made.soundId, force: true};
        const one = await guild.soundboardSounds.fetch(wanted);
        const talk = await guild.channels.create({name: "talk", type: 2});
        const joined = new Promise((done) => client.once("voiceStateUpdate", done));
        guild.shard.send({op: 4, d: {guild_id: guild.id, channel_id: talk.id}});
        await joined;
        const heard = new Promise((done) => client.once("voiceChannelEffectSend", done));
        await talk.sendSoundboardSound(one);
        const {soundVolume} = await heard;
        await one.delete();
        return [one.name, soundVolume, (await client.fetchDefaultSoundboardSounds()).size];
        """,
        file=mp3().hex(),
    )
    assert result == ["horn", 0.5, 6]
