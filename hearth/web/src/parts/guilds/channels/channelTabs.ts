// The tabs of a channel's settings, and who sees them. It imports no tab, so that the search box can use it.
import { type Channel, ChannelType } from "../../../core/api/types.ts";
import { hasThreads, isForum } from "../../../core/threads/threads.ts";
import { archive } from "../../../i18n/archive.ts";
import { channelSettings } from "../../../i18n/channelSettings.ts";
import { copies } from "../../../i18n/copies.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { forums } from "../../../i18n/forums.ts";
import { threadLinks } from "../../../i18n/threadLinks.ts";
import { may } from "../../../store/guilds/channels.ts";
import { serverConfig } from "../../../store/shell/serverConfig.ts";

const text = dialogs.channel;

export type ChannelTab = "overview" | "threads" | "permissions" | "webhooks" | "followers" | "retention" | "archive";

/** Return the tabs that the user may open, with their names. */
export function channelTabs(channel: Channel | undefined): [ChannelTab, string][] {
  const isCategory = channel?.type === ChannelType.CATEGORY;
  const isAnnouncement = channel?.type === ChannelType.ANNOUNCEMENT;
  const manages = may(channel, "MANAGE_CHANNELS");
  const hasWebhooks = !isCategory && may(channel, "MANAGE_WEBHOOKS");
  const isPublishable = channel?.archive || (serverConfig().public_archive && (isForum(channel) || isAnnouncement));
  const tabs: [ChannelTab, string][] = [["overview", text.overview]];
  if (manages && isForum(channel)) tabs.push(["threads", forums.posts]);
  else if (manages && hasThreads(channel)) tabs.push(["threads", threadLinks.list]);
  tabs.push(["permissions", text.permissions]);
  if (hasWebhooks) tabs.push(["webhooks", text.webhooks]);
  if (hasWebhooks && isAnnouncement) tabs.push(["followers", copies.followers.title]);
  if (!isCategory && may(channel, "ADMINISTRATOR")) tabs.push(["retention", channelSettings.retention]);
  if (isPublishable && manages && may(channel, "MANAGE_GUILD")) tabs.push(["archive", archive.title]);
  return tabs;
}
