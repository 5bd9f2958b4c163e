// Channels that members can't see, such as those of an import without permissions.
import { texts } from "./index.ts";

export const hiddenChannels = texts("hiddenChannels", {
  none: "New members won't see any channels, because they're all hidden.",
  some: { one: "{count} channel is still hidden from members.", other: "{count} channels are still hidden from members." },
  landing: "New members can't see {channel}, so they won't land there.",
  choose: "Choose channels to unhide",
  title: "Make channels visible to all members",
  intro: "Everyone who joins can read the whole history of these channels. Leave private ones hidden.",
  all: "Select all",
  open: "Unhide channels",
  chooseFirst: "Choose at least one channel.",
  opened: { one: "{count} channel is now visible.", other: "{count} channels are now visible." },
});
