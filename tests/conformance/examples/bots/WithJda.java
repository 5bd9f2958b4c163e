// Takes an order in three steps: a command, a button and a modal. For JDA.

import net.dv8tion.jda.api.JDABuilder;
import net.dv8tion.jda.api.components.actionrow.ActionRow;
import net.dv8tion.jda.api.components.buttons.Button;
import net.dv8tion.jda.api.components.label.Label;
import net.dv8tion.jda.api.components.textinput.*;
import net.dv8tion.jda.api.events.interaction.ModalInteractionEvent;
import net.dv8tion.jda.api.events.interaction.command.*;
import net.dv8tion.jda.api.events.interaction.component.ButtonInteractionEvent;
import net.dv8tion.jda.api.hooks.ListenerAdapter;
import net.dv8tion.jda.api.interactions.commands.OptionType;
import net.dv8tion.jda.api.interactions.commands.build.Commands;
import net.dv8tion.jda.api.modals.Modal;
import net.dv8tion.jda.api.requests.RestConfig;
import net.dv8tion.jda.api.utils.ConcurrentSessionController;

public class WithJda extends ListenerAdapter {
    public static void main(String[] args) throws InterruptedException {
        var builder = JDABuilder.createDefault(System.getenv("DISCORD_TOKEN"));
        // ADDRESSES
        var jda = builder.addEventListeners(new WithJda()).build().awaitReady();
        var order = Commands.slash("order", "Order a dish")
            .addOption(OptionType.STRING, "dish", "The dish", true, true)
            .addOption(OptionType.USER, "guest", "The guest", true);
        jda.updateCommands().addCommands(order).queue();
    }

    @Override
    public void onCommandAutoCompleteInteraction(CommandAutoCompleteInteractionEvent event) {
        event.replyChoiceStrings(event.getFocusedOption().getValue() + " soup").queue();
    }

    @Override
    public void onSlashCommandInteraction(SlashCommandInteractionEvent event) {
        var guest = event.getOption("guest").getAsMember().getUser().getName();
        event.reply(event.getOption("dish").getAsString() + " for " + guest)
            .addComponents(ActionRow.of(Button.primary("deliver", "Deliver")))
            .queue();
    }

    @Override
    public void onButtonInteraction(ButtonInteractionEvent event) {
        var street = Label.of("Street", TextInput.create("street", TextInputStyle.SHORT).build());
        event.replyModal(Modal.create("address", "Delivery").addComponents(street).build()).queue();
    }

    @Override
    public void onModalInteraction(ModalInteractionEvent event) {
        event.deferReply(true).queue();
        event.getHook().sendMessage("On its way to " + event.getValue("street").getAsString()).queue();
    }
}
