"""A cog with application commands for Red, whose own cogs have none."""

import discord
from redbot.core import Config, app_commands, commands
from redbot.core.bot import Red
from redbot.core.utils.views import ConfirmView, SimpleMenu


class Workshop(commands.Cog):
    """Keeps notes."""

    note = app_commands.Group(name="note", description="Keep notes")

    def __init__(self) -> None:
        self.config = Config.get_conf(self, identifier=1)
        self.config.register_guild(notes={})

    @note.command(description="Write a note")
    async def write(self, interaction: discord.Interaction, title: str, words: str) -> None:
        await interaction.response.defer(ephemeral=True)
        await self.config.guild(interaction.guild).notes.set_raw(title, value=words)
        await interaction.followup.send(f"Saved {title}")

    @note.command(description="Show a note")
    async def show(self, interaction: discord.Interaction, title: str) -> None:
        words = await self.config.guild(interaction.guild).notes.get_raw(title)
        await interaction.response.send_message(words)

    @show.autocomplete("title")
    async def titles(self, interaction: discord.Interaction, typed: str) -> list:
        notes = await self.config.guild(interaction.guild).notes()
        return [app_commands.Choice(name=note, value=note) for note in notes if typed in note]

    @commands.hybrid_command()
    async def pages(self, context: commands.Context) -> None:
        """Show a menu."""
        await SimpleMenu(["One", "Two", "Three"], use_select_menu=True).start(context)

    @commands.hybrid_command()
    async def tidy(self, context: commands.Context) -> None:
        """Delete all notes."""
        view = ConfirmView(context.author)
        view.message = await context.send("Delete all notes?", view=view)
        await view.wait()
        if view.result:
            await self.config.guild(context.guild).notes.clear()
            await context.send("All notes are deleted")


@app_commands.context_menu(name="Count words")
async def count_words(interaction: discord.Interaction, message: discord.Message) -> None:
    await interaction.response.send_message(f"{len(message.content.split())} words", ephemeral=True)


async def setup(bot: Red) -> None:
    await bot.add_cog(Workshop())
    bot.tree.add_command(count_words)
