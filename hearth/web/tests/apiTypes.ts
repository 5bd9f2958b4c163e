// Checks that the server's objects fit the client's hand-written types. The compiler runs this check, in `make check`.
// If a line fails, correct the hand-written type, or tighten the server's Struct and run `make tables`.
import type * as Server from "../src/core/api/schema.ts";
import type * as Client from "../src/core/api/types.ts";

type Fits<Sent extends Expected, Expected> = [Sent, Expected];

/** The client adds these fields to a guild from GUILD_CREATE, which has no schema. */
type GatewayFields = "member_count" | "large" | "joined_at" | "sounds";

/** Only OAuth2 applications get a user without these fields. */
type OwnFields = Required<Pick<Server.PrivateUserObject, "email" | "verified" | "bio" | "pronouns">>;

/** The schema doesn't describe components. The client's type ignores that some system messages refer only to a channel. */
type Unchecked = "components" | "message_reference";
type Checked<T> = { [Key in keyof T]: Key extends Unchecked ? never : Checked<T[Key]> };

export type Checks = [
  Fits<Server.AttachmentObject, Client.Attachment>,
  Fits<Server.AuditEntryObject, Client.AuditEntry>,
  Fits<Server.AuthSessionObject, Client.AuthSession>,
  Fits<Server.ChannelObject, Client.Channel>,
  Fits<Server.ThreadObject, Client.Channel>,
  Fits<Server.DmChannelObject, Client.Channel>,
  Fits<Server.EmojiObject, Client.Emoji>,
  Fits<Server.GuildObject, Omit<Client.Guild, GatewayFields>>,
  Fits<Server.InviteObject, Client.Invite>,
  Fits<Server.MemberObject, Client.Member>,
  Fits<Checked<Server.MessageObject>, Client.Message>,
  Fits<Server.NotificationSettingsObject, Client.NotificationSettings>,
  Fits<Server.OverwriteObject, Client.Overwrite>,
  Fits<Server.PrivateUserObject & OwnFields, Client.OwnUser>,
  Fits<Server.ReactionObject, Client.Reaction>,
  Fits<Server.RelationshipObject, Client.Relationship>,
  Fits<Server.RoleObject, Client.Role>,
  Fits<Server.SoundObject, Client.Sound>,
  Fits<Server.StageInstanceObject, Client.Stage>,
  Fits<Server.StickerObject, Client.Sticker>,
  Fits<Server.StickerItemObject, Client.StickerItem>,
  Fits<Server.UserObject, Client.User>,
  Fits<Server.VoiceStateObject, Client.VoiceState>,
];
