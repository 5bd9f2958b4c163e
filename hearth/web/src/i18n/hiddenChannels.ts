// Channels that members can't see, such as those of an import without permissions.
import { texts } from "./index.ts";

export const hiddenChannels = texts("hiddenChannels", {
  none: "New members would see no channel, because all are hidden.",
  some: { one: "{count} channel is still hidden from members.", other: "{count} channels are still hidden from members." },
  landing: "New members can't see {channel}, so they won't land there.",
  choose: "Choose channels to open",
  title: "Open channels to all members",
  intro: "Everyone who joins can read the whole history of these channels. Leave private ones hidden.",
  all: "All of them",
  open: "Open channels",
  chooseFirst: "Choose at least one channel.",
  opened: { one: "{count} channel is open now.", other: "{count} channels are open now." },
});
