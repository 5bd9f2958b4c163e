"""Takes an order in three steps: a command, a button and a modal. For discord.py."""

import os

import discord

client = discord.Client(intents=discord.Intents.default())
tree = discord.app_commands.CommandTree(client)


class Address(discord.ui.Modal, title="Delivery"):
    street = discord.ui.TextInput(label="Street")

    async def on_submit(self, interaction: discord.Interaction) -> None:
        await interaction.response.defer(thinking=True, ephemeral=True)
        await interaction.followup.send(f"On its way to {self.street.value}")


class Offer(discord.ui.View):
    @discord.ui.button(label="Deliver")
    async def deliver(self, interaction: discord.Interaction, _: discord.ui.Button) -> None:
        await interaction.response.send_modal(Address())


@tree.command(description="Order a dish")
async def order(interaction: discord.Interaction, dish: str, guest: discord.Member) -> None:
    await interaction.response.send_message(f"{dish} for {guest.name}", view=Offer())


@order.autocomplete("dish")
async def dishes(_: discord.Interaction, typed: str) -> list[discord.app_commands.Choice[str]]:
    return [discord.app_commands.Choice(name=f"{typed} soup", value="soup")]


@client.event
async def setup_hook() -> None:
    await tree.sync()


client.run(os.environ["DISCORD_TOKEN"])
