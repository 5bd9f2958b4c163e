// Mentions of users, roles, channels, commands and pages of the community.
import { type JSX, Show } from "solid-js";
import { loadMentionedMember } from "../../../actions/messages/markup/mentionedMembers.ts";
import { meetThread } from "../../../actions/threads/meeting.ts";
import type { Node } from "../../../core/messages/markup/markdown.ts";
import { hexColor } from "../../../core/users/profile.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { channelName, channels, isVoice } from "../../../store/guilds/channels.ts";
import { roles } from "../../../store/guilds/guilds.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { commandHooks } from "../../bots/commands/hooks.ts";
import { openDialog } from "../../shell/dialogs.ts";
import styles from "./Markdown.module.css";
import { nameOf } from "./plainText.ts";
import { showProfile } from "../../users/profile.ts";
import { openSwitcher } from "../../shell/keyboard/switcher.ts";
import { followInternalLink, leaveDialog } from "./leaveDialog.ts";

/** Return what a click on a mention does. Channels are links instead. */
function actionOf(node: Node, guildId: Id | undefined): ((anchor: Element) => void) | undefined {
  if (node.type === "user") return (anchor) => showProfile(node.id, guildId, anchor);
  if (node.type === "command") return () => commandHooks()?.open(node.commandId, node.name);
  if (node.type !== "page" || node.page === "linked-roles" || !guildId) return undefined;
  if (node.page === "browse") return () => openSwitcher();
  return () => openDialog({ kind: "welcome", guildId, step: node.page === "guide" ? "guide" : "roles" });
}

function roleColor(node: Node, guildId: Id | undefined): string | undefined {
  const color = node.type === "role" && roles[guildId ?? ""]?.[node.id]?.color;
  return color ? hexColor(color) : undefined;
}

export function Mention(props: { node: Node; guildId?: Id; passive?: boolean; mayLookUp: boolean }): JSX.Element {
  const { node, passive, mayLookUp } = props;
  if (mayLookUp && node.type === "channel") meetThread(() => node.id);
  if (mayLookUp && node.type === "user") loadMentionedMember(props.guildId, node.id);
  // Isolated, a name neither reorders the text around it nor decides its direction.
  const name = () => {
    const channel = node.type === "channel" && channels[node.id];
    if (!channel || !isVoice(channel)) return <bdi>{nameOf(node, props.guildId)}</bdi>;
    return [<Icon name={channel.type === ChannelType.STAGE ? "stage" : "volume"} />, <bdi>{channelName(channel)}</bdi>];
  };
  const action = !passive && actionOf(node, props.guildId);
  if (action) {
    return (
      <button
        type="button"
        class={styles.mention}
        data-user={node.type === "user" ? node.id : undefined}
        onClick={({ currentTarget }) => {
          action(currentTarget);
          leaveDialog(currentTarget);
        }}
      >
        {name()}
      </button>
    );
  }
  const color = () => roleColor(node, props.guildId);
  return (
    <Show
      when={!passive && node.type === "channel" && channels[node.id]}
      fallback={
        <span class={styles.mention} data-colour={color()} style={{ "--role": color() }}>
          {name()}
        </span>
      }
    >
      {(channel) => (
        <a
          class={styles.mention}
          href={`/channels/${channel().guild_id ?? "@me"}/${channel().id}`}
          onClick={followInternalLink}
        >
          {name()}
        </a>
      )}
    </Show>
  );
}
