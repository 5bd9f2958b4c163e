"""discord.js starts, changes, lists and deletes threads."""

from tests.support.conformance.discord_js import JsGuildEnv


async def test_threads_from_their_start_to_their_deletion(guild_env: JsGuildEnv) -> None:
    result = await guild_env.run(
        await guild_env.node(),
        """
        const created = new Promise((resolve) => client.once("threadCreate", resolve));
        const open = await (await channel.send("Tea?")).startThread({name: "Tea"});
        const heard = (await created).name;
        await open.send("Green");
        await open.leave();
        await open.join();
        const aside = await channel.threads.create({name: "Aside", type: 12});
        await aside.members.add(values.bob);
        const bob = await aside.members.fetch({member: values.bob, withMember: true, force: true});
        const members = (await aside.members.fetch()).size;
        await aside.members.remove(values.bob);
        const active = (await guild.channels.fetchActiveThreads()).threads.size;
        for (const each of [open, aside]) await each.setArchived(true);
        const archived = [];
        for (const options of [{}, {type: "private"}, {type: "private", fetchAll: true}]) {
          archived.push((await channel.threads.fetchArchived(options)).threads.first().name);
        }
        const starter = (await open.fetchStarterMessage()).content;
        await open.delete();
        return {heard, bob: bob.guildMember.id, members, active, archived, starter};
        """,
        bob=str(guild_env.bob.id),
    )
    assert result == {
        "heard": "Tea",
        "bob": str(guild_env.bob.id),
        "members": 2,
        "active": 2,
        "archived": ["Tea", "Aside", "Aside"],
        "starter": "Tea?",
    }
