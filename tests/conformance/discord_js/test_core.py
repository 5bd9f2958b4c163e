"""discord.js calls every CORE operation for which it has a method, and shows the results."""

import json
import subprocess

import pytest

from hearth.actions.all import MODULES
from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, UNSUPPORTED
from hearth.net.rest.router import Router
from tests.conformance.call_recorder import FILE
from tests.conformance.facts import FACTS
from tests.support.conformance.discord_js import JS, JsGuildEnv, node_binary
from tests.support.samples.images import data_uri, still

assert MODULES

IMAGE = data_uri(still())
ROUTES = Router([*OPERATIONS.values(), *UNSUPPORTED.values()])

UNSEEN = {
    "delete_my_message_reaction",
    "delete_user_message_reaction",
    "update_my_guild_member",
    "update_my_user",
}
"""Operations that js/routes.mjs cannot find in the code of discord.js."""

WAITING = {
    "add_guild_member": "needs a Bearer token: tests/integration/oauth/test_oauth.py has it",
}
"""Methods of discord.js that cannot succeed yet, and the reasons."""


def test_every_core_operation_with_a_method_is_driven() -> None:
    found = subprocess.run(
        [node_binary(), JS / "routes.mjs"], capture_output=True, text=True, check=True
    )
    methods = set(UNSEEN)
    for line in found.stdout.splitlines():
        method, path = line.split()
        try:
            methods.add(ROUTES.find(method, path)[0].name)
        except ApiError:
            continue
    core = {name for name, facts in FACTS["operations"].items() if facts["class"] == "CORE"}
    driven = {*json.loads(FILE.read_text())["discord.js"]}
    assert len(methods & core) > 45
    assert methods & core - driven == {*WAITING} & methods & core


async def test_channels(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const made = await guild.channels.create({name: "plans", type: 0, topic: "What next"});
        const edited = await made.edit({name: "done", topic: null, nsfw: true});
        await made.permissionOverwrites.edit(guild.roles.everyone, {SendMessages: false});
        await made.permissionOverwrites.delete(guild.roles.everyone);
        await guild.channels.setPositions([{channel: made.id, position: 0}]);
        const all = await guild.channels.fetch();
        const one = await client.channels.fetch(made.id, {force: true});
        await made.sendTyping();
        await made.delete();
        return {edited: [edited.name, edited.topic, edited.nsfw], all: all.size,
          one: [one.id === made.id, one.name],
          overwrites: one.permissionOverwrites.cache.size};
        """,
    )
    assert result == {
        "edited": ["done", None, True],
        "all": 5,
        "one": [True, "done"],
        "overwrites": 0,
    }


async def test_webhooks(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const hook = await channel.createWebhook({name: "Builds"});
        await hook.edit({name: "Deploys"});
        const fetched = await client.fetchWebhook(hook.id, hook.token);
        const sent = await hook.send({content: "Start", username: "CI"});
        await hook.editMessage(sent.id, "Done");
        const message = await hook.fetchMessage(sent.id);
        const origin = await message.fetchWebhook();
        await hook.deleteMessage(sent.id);
        await hook.delete();
        return [fetched.name, message.author.username, message.content, origin.id === hook.id,
          (await channel.fetchWebhooks()).size, (await guild.fetchWebhooks()).size];
        """,
    )
    assert result == ["Deploys", "CI", "Done", True, 0, 0]


async def test_prune(guild_env: JsGuildEnv) -> None:
    result = await guild_env.run(
        await guild_env.node(),
        """
        return [await guild.members.prune({dry: true, days: 30, roles: ["5", "6"]}),
          await guild.members.prune({days: 1, roles: ["5", "6"], reason: "tidy"}),
          await guild.members.prune({days: 7, count: false})];
        """,
    )
    assert result == [0, 0, None]


async def test_events_templates_and_the_widget(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const startAt = Date.parse("2070-01-01T10:00:00Z");
        const made = await guild.scheduledEvents.create({name: "Talk", privacyLevel: 2,
          entityType: 3, entityMetadata: {location: "Park"}, scheduledStartTime: startAt,
          scheduledEndTime: startAt + 60000,
          recurrenceRule: {startAt, frequency: 2, interval: 1, byWeekday: [2]}});
        await made.setName("Walk");
        const one = await guild.scheduledEvents.fetch({guildScheduledEvent: made, force: true});
        const events = [one.name, one.recurrenceRule.byWeekday, (await one.fetchSubscribers()).size,
          (await guild.scheduledEvents.fetch()).size];
        await made.delete();
        const template = await guild.createTemplate("Club");
        await template.edit({name: "Den"});
        await template.sync();
        const templates = [(await client.fetchGuildTemplate(template.code)).name,
          (await guild.fetchTemplates()).size];
        await template.delete();
        await guild.setWidgetSettings({enabled: true, channel});
        const widget = [(await guild.fetchWidgetSettings()).enabled,
          (await guild.fetchWidget()).id === guild.id];
        return [events, templates, widget];
        """,
    )
    assert result == [["Walk", [2], 0, 1], ["Den", 1], [True, True]]


async def test_roles(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const first = await guild.roles.create({name: "first", permissions: ["SendMessages"]});
        const second = await guild.roles.create({name: "second"});
        const edited = await first.edit({name: "crew", hoist: true});
        await guild.roles.setPositions([{role: first.id, position: 1}]);
        const all = await guild.roles.fetch();
        const one = await guild.roles.fetch(first.id, {force: true});
        const member = await guild.members.fetch({user: values.bob, force: true});
        await member.roles.add(first);
        const had = member.roles.cache.has(first.id);
        const counts = await guild.roles.fetchMemberCounts();
        await member.roles.remove(first);
        const has = (await member.fetch(true)).roles.cache.has(first.id);
        await second.delete();
        return {edited: [edited.name, edited.hoist], all: all.size, had, has,
          one: [one.name, one.permissions.toArray()], counted: counts.get(first.id),
          left: guild.roles.cache.has(second.id)};
        """,
        bob=str(guild_env.bob.id),
    )
    assert result == {
        "edited": ["crew", True],
        "all": 4,
        "had": True,
        "has": False,
        "one": ["crew", ["SendMessages"]],
        "counted": 1,
        "left": False,
    }


async def test_members_and_bans(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const {bob, name} = values;
        const listed = await guild.members.list({limit: 10});
        const found = await guild.members.search({query: name});
        await guild.members.editMe({nick: "Robot"});
        const me = await guild.members.fetchMe({force: true});
        await guild.members.ban(bob, {reason: "spam", deleteMessageSeconds: 60});
        const ban = await guild.bans.fetch({user: bob, force: true});
        const bans = await guild.bans.fetch();
        await guild.members.unban(bob);
        const bulk = await guild.members.bulkBan([bob, "5"]);
        await guild.members.unban(bob);
        const gone = await guild.bans.fetch({user: bob, force: true}).catch((e) => e.code);
        return {listed: listed.size, found: [...found.keys()], nick: me.nickname,
          ban: [ban.user.id, ban.reason], bans: bans.size,
          bulk: [bulk.bannedUsers, bulk.failedUsers], gone};
        """,
        bob=str(guild_env.bob.id),
        name=guild_env.bob.name,
    )
    assert result == {
        "listed": 3,
        "found": [str(guild_env.bob.id)],
        "nick": "Robot",
        "ban": [str(guild_env.bob.id), "spam"],
        "bans": 1,
        "bulk": [[str(guild_env.bob.id)], ["5"]],
        "gone": 10026,
    }


async def test_invites(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const made = await channel.createInvite({maxAge: 300, maxUses: 2, unique: true});
        const read = await client.fetchInvite(made.code);
        const ofGuild = await guild.invites.fetch({cache: false});
        const ofChannel = await channel.fetchInvites();
        await made.delete();
        const gone = await client.fetchInvite(made.code).catch((e) => e.code);
        return {made: [made.maxAge, made.maxUses], guild: read.guild.id,
          members: read.memberCount, ofGuild: ofGuild.size, ofChannel: ofChannel.size, gone};
        """,
    )
    assert result == {
        "made": [300, 2],
        "guild": str(guild_env.guild),
        "members": 3,
        "ofGuild": 1,
        "ofChannel": 1,
        "gone": 10006,
    }


async def test_reactions_and_pins(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    message = await guild_env.say(guild_env.bob, "react to this")
    bob = f"/channels/{guild_env.channel}/messages/{message}/reactions/%F0%9F%91%8D/@me"
    assert (await guild_env.bob.put(bob)).status == 204
    result = await guild_env.run(
        node,
        """
        const message = await channel.messages.fetch({message: values.message, force: true});
        const reaction = await message.react("👍");
        const users = await reaction.users.fetch();
        await reaction.users.remove();
        await reaction.users.remove(values.bob);
        await message.react("🎉");
        await message.reactions.resolve("🎉").remove();
        await message.react("❤");
        await message.reactions.removeAll();
        const left = (await message.fetch(true)).reactions.cache.size;
        await message.pin();
        const pins = await channel.messages.fetchPins();
        const old = await channel.messages.fetchPinned(false);
        await message.unpin();
        const none = await channel.messages.fetchPins();
        return {users: users.size, left, pins: pins.items.map((each) => each.message.id),
          old: [...old.keys()], none: none.items.length};
        """,
        message=message,
        bob=str(guild_env.bob.id),
    )
    assert result == {"users": 2, "left": 0, "pins": [message], "old": [message], "none": 0}


async def test_messages_are_purged(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    for number in range(3):
        await guild_env.say(guild_env.bob, str(number))
    result = await guild_env.run(
        node,
        """
        const gone = await channel.bulkDelete(2);
        const left = await channel.messages.fetch({limit: 5, cache: false});
        return [gone.size, left.map((each) => each.content)];
        """,
    )
    assert result == [2, ["0"]]


async def test_search(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    await guild_env.say(guild_env.ann, "lunch at one")
    message = await guild_env.say(guild_env.bob, "lunch at noon")
    code = """
        const search = () => guild.searchMessages({content: "lunch", channelIds: [channel],
          authorIds: [values.bob, client.user]});
        let found = await search();
        // The index is written in the background.
        for (let tries = 0; tries < 40 && !found.totalResults; tries++) {
          await new Promise((done) => setTimeout(done, 500));
          found = await search();
        }
        return [found.totalResults, [...found.messages.keys()]];
    """
    assert await guild_env.run(node, code, bob=str(guild_env.bob.id)) == [1, [message]]


async def test_files(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const data = Buffer.from(values.image.split(",")[1], "base64");
        const sent = await channel.send({content: "two", files: [
          {attachment: data, name: "p.png", description: "a picture"},
          {attachment: Buffer.from("hello"), name: "a.txt"},
        ]});
        const [picture, text] = [...sent.attachments.values()];
        const read = async (each) => Buffer.from(await (await fetch(each.url)).arrayBuffer());
        const same = (await read(picture)).equals(data);
        const edited = await sent.edit({
          attachments: [text], files: [{attachment: Buffer.from("more"), name: "b.txt"}],
        });
        const again = await channel.messages.fetch({message: sent.id, force: true});
        const texts = [];
        for (const each of again.attachments.values()) texts.push((await read(each)).toString());
        return {width: picture.width, height: picture.height, about: picture.description, same,
          names: edited.attachments.map((each) => each.name), texts};
        """,
        image=IMAGE,
    )
    assert result == {
        "width": 40,
        "height": 20,
        "about": "a picture",
        "same": True,
        "names": ["a.txt", "b.txt"],
        "texts": ["hello", "more"],
    }


async def test_emojis(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const made = await guild.emojis.create({attachment: values.image, name: "wave"});
        const all = await guild.emojis.fetch();
        const one = await guild.emojis.fetch(made.id, {force: true});
        const author = await one.fetchAuthor(), name = one.name;
        const edited = await made.edit({name: "waves"});
        await made.delete();
        return {all: all.size, one: name, author: author.id === client.user.id,
          edited: edited.name, left: guild.emojis.cache.size};
        """,
        image=IMAGE,
    )
    assert result == {"all": 1, "one": "wave", "author": True, "edited": "waves", "left": 0}


async def test_direct_messages_and_users(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const user = await client.users.fetch(values.ann, {force: true});
        const sent = await user.send("hello");
        return {name: user.username, dm: sent.channel.isDMBased(),
          to: sent.channel.recipientId, said: sent.content};
        """,
        ann=str(guild_env.ann.id),
    )
    assert result == {
        "name": guild_env.ann.name,
        "dm": True,
        "to": str(guild_env.ann.id),
        "said": "hello",
    }


async def test_a_bot_can_change_its_name(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    name = f"{guild_env.account.name}x"
    code = "return [(await client.user.setUsername(values.name)).username, client.user.username];"
    assert await guild_env.run(node, code, name=name) == [name, name]


async def test_voice_states(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const stage = await guild.channels.create({ name: "stage", type: 13 });
        const joined = new Promise((done) => client.once("voiceStateUpdate", done));
        guild.shard.send({ op: 4, d: { guild_id: guild.id, channel_id: stage.id,
          self_mute: false, self_deaf: false } });
        await joined;
        const me = guild.members.me;
        const before = me.voice.suppress;
        const changed = async (what) => {
          const told = new Promise((done) =>
            client.once("voiceStateUpdate", (_, now) => done(now)));
          await what;
          return told;
        };
        // It changes one object in place: what is asked is asked at once.
        const asked = (await changed(me.voice.setRequestToSpeak(true))).requestToSpeakTimestamp;
        const after = (await changed(me.voice.setSuppressed(false))).suppress;
        const fetched = (await me.voice.fetch()).channelId;
        const other = (await guild.voiceStates.fetch(me.id, { force: true })).channelId;
        const instance = await stage.createStageInstance({ topic: "news" });
        await instance.setTopic("more");
        const topic = (await guild.stageInstances.fetch(stage, { force: true })).topic;
        await instance.delete();
        await changed(me.voice.setChannel(null));
        return { before, asked: asked !== null, after, fetched: fetched === stage.id,
          other: other === stage.id, topic, left: me.voice.channelId };
        """,
    )
    assert result == {
        "before": True,
        "asked": True,
        "after": False,
        "fetched": True,
        "other": True,
        "topic": "more",
        "left": None,
    }


async def test_a_bot_can_invite_a_speaker_on_a_stage(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    gateway = await guild_env.bob.connect()
    stage = await guild_env.run(
        node, "return (await guild.channels.create({ name: 's', type: 13 })).id;"
    )
    await gateway.send(4, {"guild_id": str(guild_env.guild), "channel_id": stage})
    await gateway.event("VOICE_STATE_UPDATE")
    code = """
        const state = await guild.voiceStates.fetch(values.bob);
        await state.setSuppressed(false);
    """
    await guild_env.run(node, code, bob=str(guild_env.bob.id))
    event = await gateway.event("VOICE_STATE_UPDATE")
    assert event["suppress"] is False
    assert event["request_to_speak_timestamp"] is not None


async def test_guild_and_regions(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const edited = await guild.edit({name: "Forest", description: "trees"});
        const one = await client.guilds.fetch({guild: guild.id, force: true});
        const all = await client.guilds.fetch();
        const preview = await client.fetchGuildPreview(guild.id);
        const regions = await client.fetchVoiceRegions();
        await guild.leave();
        return {edited: [edited.name, edited.description], one: one.name, all: all.size,
          preview: preview.description, regions: regions.size};
        """,
    )
    edited = {"edited": ["Forest", "trees"], "one": "Forest", "preview": "trees"}
    assert result == {**edited, "all": 1, "regions": 1}


@pytest.mark.parametrize("feature", ["stickers", "scheduledEvents", "autoModerationRules"])
async def test_lists_of_unsupported_features_are_empty(guild_env: JsGuildEnv, feature: str) -> None:
    node = await guild_env.node()
    assert await guild_env.run(node, f"return (await guild.{feature}.fetch()).size;") == 0


async def test_more_empty_lists(guild_env: JsGuildEnv) -> None:
    node = await guild_env.node()
    result = await guild_env.run(
        node,
        """
        const threads = await guild.channels.fetchActiveThreads();
        const archived = await channel.threads.fetchArchived();
        const screen = await guild.fetchWelcomeScreen();
        const onboarding = await guild.fetchOnboarding();
        return {
          threads: threads.threads.size, archived: archived.threads.size,
          webhooks: (await guild.fetchWebhooks()).size, here: (await channel.fetchWebhooks()).size,
          templates: (await guild.fetchTemplates()).size,
          sounds: (await guild.soundboardSounds.fetch()).size,
          commands: (await guild.commands.fetch()).size,
          global: (await client.application.commands.fetch()).size,
          emojis: (await client.application.emojis.fetch()).size,
          skus: (await client.application.fetchSKUs()).size,
          entitlements: (await client.application.entitlements.fetch()).size,
          packs: (await client.fetchStickerPacks()).size,
          metadata: (await client.application.fetchRoleConnectionMetadataRecords()).length,
          screen: screen.welcomeChannels.size, prompts: onboarding.prompts.size,
        };
        """,
    )
    assert result == dict.fromkeys(result, 0)
    assert len(result) == 15
