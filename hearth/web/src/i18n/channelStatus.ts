// Texts of a voice channel's status.
import { texts } from "./index.ts";

export const channelStatus = texts("channelStatus", {
  set: "Set a channel status",
  label: "Status",
  hint: "Everyone who can see the channel sees its status. It's cleared when the last person leaves.",
});
