// Takes an order in three steps: a command, a button and a modal. For discord.js.
import * as discord from "discord.js";

const client = new discord.Client({ intents: [discord.GatewayIntentBits.Guilds] });
const order = new discord.SlashCommandBuilder()
  .setName("order")
  .setDescription("Order a dish")
  .addStringOption((dish) => dish.setName("dish").setDescription("Dish").setAutocomplete(true))
  .addUserOption((guest) => guest.setName("guest").setDescription("Guest"));

client.once(discord.Events.ClientReady, () => client.application.commands.set([order]));

client.on(discord.Events.InteractionCreate, async (interaction) => {
  const { options } = interaction;
  if (interaction.isAutocomplete()) {
    await interaction.respond([{ name: `${options.getFocused()} soup`, value: "soup" }]);
  } else if (interaction.isChatInputCommand()) {
    const button = new discord.ButtonBuilder().setCustomId("deliver").setLabel("Deliver").setStyle(discord.ButtonStyle.Primary);
    const content = `${options.getString("dish")} for ${options.getMember("guest").user.username}`;
    await interaction.reply({ content, components: [new discord.ActionRowBuilder().addComponents(button)] });
  } else if (interaction.isButton()) {
    const street = new discord.TextInputBuilder().setCustomId("street").setStyle(discord.TextInputStyle.Short);
    const label = new discord.LabelBuilder().setLabel("Street").setTextInputComponent(street);
    await interaction.showModal(new discord.ModalBuilder().setCustomId("address").setTitle("Delivery").addLabelComponents(label));
  } else {
    await interaction.deferReply({ flags: discord.MessageFlags.Ephemeral });
    await interaction.editReply(`On its way to ${interaction.fields.getTextInputValue("street")}`);
  }
});

await client.login(process.env.DISCORD_TOKEN);
