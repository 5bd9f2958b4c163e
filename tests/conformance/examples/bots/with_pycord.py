"""Takes an order in three steps: a command, a button and a modal. For Pycord."""

import os

import discord

bot = discord.Bot()


class Address(discord.ui.Modal):
    async def callback(self, interaction: discord.Interaction) -> None:
        await interaction.response.defer(invisible=False, ephemeral=True)
        await interaction.followup.send(f"On its way to {self.children[0].value}")


class Offer(discord.ui.View):
    @discord.ui.button(label="Deliver")
    async def deliver(self, _: discord.ui.Button, interaction: discord.Interaction) -> None:
        street = discord.ui.InputText(label="Street")
        await interaction.response.send_modal(Address(street, title="Delivery"))


async def dishes(typing: discord.AutocompleteContext) -> list[str]:
    return [f"{typing.value} soup"]


@bot.slash_command(description="Order a dish")
@discord.option("dish", autocomplete=dishes)
async def order(context: discord.ApplicationContext, dish: str, guest: discord.Member) -> None:
    await context.respond(f"{dish} for {guest.name}", view=Offer())


bot.run(os.environ["DISCORD_TOKEN"])
