"""Takes an order in three steps, without a gateway connection. For hikari's RESTBot."""

import os

import hikari
from hikari import CommandOption, OptionType

bot = hikari.RESTBot(os.environ["DISCORD_TOKEN"], "Bot", banner=None)


async def register(bot):
    order = bot.rest.slash_command_builder("order", "Order a dish")
    order.add_option(
        CommandOption(type=OptionType.STRING, name="dish", description="Dish", autocomplete=True)
    )
    order.add_option(CommandOption(type=OptionType.USER, name="guest", description="Guest"))
    await bot.rest.set_application_commands(await bot.rest.fetch_application(), [order])


async def suggest(interaction):
    name = f"{interaction.options[0].value} soup"
    return interaction.build_response([hikari.impl.AutocompleteChoiceBuilder(name, "soup")])


async def offer(interaction):
    dish, guest = (option.value for option in interaction.options)
    row = bot.rest.build_message_action_row()
    row.add_interactive_button(hikari.ButtonStyle.PRIMARY, "deliver", label="Deliver")
    answer = interaction.build_response().add_component(row)
    answer.add_attachment(hikari.Bytes(b"Soup", "menu.txt"))
    return answer.set_content(f"{dish} for {interaction.resolved.members[guest].username}")


async def ask(interaction):
    row = bot.rest.build_modal_action_row().add_text_input("street", "Street")
    # `build_modal_response` of hikari 2.7.0 makes invalid JSON: it puts each row into a list.
    await interaction.create_modal_response("Delivery", "address", component=row)


async def deliver(interaction):
    yield interaction.build_deferred_response().set_flags(hikari.MessageFlag.EPHEMERAL)
    street = interaction.components[0].components[0].value
    await interaction.edit_initial_response(f"On its way to {street}")


bot.add_startup_callback(register)
bot.set_listener(hikari.AutocompleteInteraction, suggest)
bot.set_listener(hikari.CommandInteraction, offer)
bot.set_listener(hikari.ComponentInteraction, ask)
bot.set_listener(hikari.ModalInteraction, deliver)
bot.run(host="127.0.0.1", port=8080, check_for_updates=False)
