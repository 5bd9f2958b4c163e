// Permissions in the order of the editors, with their names and explanations.
import type { Permission } from "../../../core/guilds/permissions.ts";
import { permissions as text } from "../../../i18n/permissions.ts";

export const GROUPS: [group: string, permissions: Permission[]][] = [
  [text.groups.community, [
    "VIEW_CHANNEL", "MANAGE_CHANNELS", "MANAGE_ROLES", "CREATE_GUILD_EXPRESSIONS",
      "MANAGE_GUILD_EXPRESSIONS",
      "VIEW_AUDIT_LOG",
      "MANAGE_WEBHOOKS",
      "MANAGE_GUILD",
      "CREATE_EVENTS",
      "MANAGE_EVENTS",
    ],
  ],
  [text.groups.members, [
    "CREATE_INSTANT_INVITE", "CHANGE_NICKNAME", "MANAGE_NICKNAMES", "KICK_MEMBERS", "BAN_MEMBERS", "MODERATE_MEMBERS",
  ]],
  [text.groups.text, [
    "SEND_MESSAGES", "READ_MESSAGE_HISTORY", "EMBED_LINKS", "ATTACH_FILES", "ADD_REACTIONS", "USE_EXTERNAL_EMOJIS",
      "USE_EXTERNAL_STICKERS",
      "SEND_VOICE_MESSAGES",
      "MENTION_EVERYONE",
      "PIN_MESSAGES",
      "MANAGE_MESSAGES",
      "BYPASS_SLOWMODE",
      "SEND_POLLS",
      "USE_CHARACTERS",
      "USE_APPLICATION_COMMANDS",
    ],
  ],
  [text.groups.threads, ["SEND_MESSAGES_IN_THREADS", "CREATE_PUBLIC_THREADS", "CREATE_PRIVATE_THREADS", "MANAGE_THREADS"]],
  [text.groups.voice, [
    "CONNECT", "SPEAK", "STREAM", "USE_SOUNDBOARD", "USE_EXTERNAL_SOUNDS",
      "USE_VAD",
      "PRIORITY_SPEAKER",
      "REQUEST_TO_SPEAK",
      "SET_VOICE_CHANNEL_STATUS",
      "INVITE_GUESTS",
      "MUTE_MEMBERS",
      "DEAFEN_MEMBERS",
      "MOVE_MEMBERS",
    ],
  ],
  [text.groups.advanced, ["ADMINISTRATOR"]],
];

type Known = keyof typeof text.names;

const LABELS: Record<Permission, string> = { ...text.names, ...text.inertNames };

/** Return the name of a permission. */
export function wordsOf(permission: Permission): string {
  return LABELS[permission];
}

/** Return the sentence that explains a permission. */
export function hintOf(permission: Permission): string | undefined {
  return text.hints[permission as Known];
}
