"""discord.js sets up a forum, and creates and changes a post."""

from tests.support.conformance.discord_js import JsGuildEnv


async def test_a_forum_with_tags_and_a_post(guild_env: JsGuildEnv) -> None:
    result = await guild_env.run(
        await guild_env.node(),
        """
        const forum = await guild.channels.create({
          name: "help", type: 15, defaultReactionEmoji: {id: null, name: "👍"},
          availableTags: [{name: "bug", emoji: {id: null, name: "🐛"}}, {name: "idea"}],
        });
        const [bug, idea] = forum.availableTags;
        await forum.setAvailableTags([idea, bug]);
        const message = {content: "Why?", files: [{attachment: Buffer.from("x"), name: "a.txt"}]};
        const post = await forum.threads.create({name: "Crash", message, appliedTags: [bug.id]});
        await post.pin();
        const tagged = await post.setAppliedTags([idea.id]);
        const first = await post.fetchStarterMessage({force: true});
        const tags = forum.availableTags.filter((tag) => tagged.appliedTags.includes(tag.id));
        return [first.content, first.attachments.first().name, tagged.flags.bitfield, tags[0].name];
        """,
    )
    assert result == ["Why?", "a.txt", 2, "idea"]
