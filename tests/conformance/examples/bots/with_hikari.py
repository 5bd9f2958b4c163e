"""Takes an order in three steps: a command, a button and a modal. For hikari."""

import os

import hikari
from hikari import CommandOption, OptionType, ResponseType

bot = hikari.GatewayBot(os.environ["DISCORD_TOKEN"], banner=None)


@bot.listen()
async def register(_: hikari.StartingEvent) -> None:
    order = bot.rest.slash_command_builder("order", "Order a dish")
    order.add_option(
        CommandOption(type=OptionType.STRING, name="dish", description="Dish", autocomplete=True)
    )
    order.add_option(CommandOption(type=OptionType.USER, name="guest", description="Guest"))
    await bot.rest.set_application_commands(await bot.rest.fetch_application(), [order])


@bot.listen()
async def suggest(event: hikari.AutocompleteInteractionCreateEvent) -> None:
    name = f"{event.interaction.options[0].value} soup"
    await event.interaction.create_response([hikari.impl.AutocompleteChoiceBuilder(name, "soup")])


@bot.listen()
async def offer(event: hikari.CommandInteractionCreateEvent) -> None:
    dish, guest = (option.value for option in event.interaction.options)
    name = event.interaction.resolved.members[guest].username
    row = bot.rest.build_message_action_row()
    row.add_interactive_button(hikari.ButtonStyle.PRIMARY, "deliver", label="Deliver")
    await event.interaction.create_initial_response(
        ResponseType.MESSAGE_CREATE, f"{dish} for {name}", component=row
    )


@bot.listen()
async def ask(event: hikari.ComponentInteractionCreateEvent) -> None:
    row = bot.rest.build_modal_action_row().add_text_input("street", "Street")
    await event.interaction.create_modal_response("Delivery", "address", component=row)


@bot.listen()
async def deliver(event: hikari.ModalInteractionCreateEvent) -> None:
    await event.interaction.create_initial_response(
        ResponseType.DEFERRED_MESSAGE_CREATE, flags=hikari.MessageFlag.EPHEMERAL
    )
    street = event.interaction.components[0].components[0].value
    await event.interaction.edit_initial_response(f"On its way to {street}")


bot.run(check_for_updates=False)
