// The forms of what newcomers meet, and which part they meet next.
import type { Guild, Id, Member, User } from "../api/types.ts";

/** Why a member can only read: the bits of `holds`. */
export const Hold = { RULES: 1, QUEUE: 2, AUTOMOD: 4 } as const;

export const Feature = {
  RULES: "MEMBER_VERIFICATION_GATE_ENABLED",
  APPROVAL: "MEMBER_VERIFICATION_MANUAL_APPROVAL",
  ONBOARDING: "GUILD_ONBOARDING",
  SCREEN: "WELCOME_SCREEN_ENABLED",
  GUIDE: "GUILD_SERVER_GUIDE",
} as const;

const COMPLETED_ONBOARDING = 2;
const STARTED_ONBOARDING = 8;
/** People who joined within this time get the welcome without asking for it. */
const NEW_MS = 24 * 3600 * 1000;

export type Answer = boolean | number | string | null;

export interface FormField {
  field_type: "TERMS" | "TEXT_INPUT" | "PARAGRAPH" | "MULTIPLE_CHOICE";
  label: string;
  description?: string;
  required?: boolean;
  placeholder?: string;
  values?: string[];
  choices?: string[];
  response?: Answer;
}

export interface Form {
  enabled: boolean;
  version?: string | null;
  description: string | null;
  form_fields: FormField[];
}

export interface JoinRequest {
  id: Id;
  guild_id: Id;
  user: User;
  created_at: string;
  application_status: "STARTED" | "SUBMITTED" | "REJECTED" | "APPROVED";
  form_responses: FormField[];
  rejection_reason: string | null;
  actioned_by_user: User | null;
  guild?: Pick<Guild, "id" | "name" | "icon">;
}

export interface SmallEmoji {
  id: Id | null;
  name: string | null;
}

export interface Option {
  id?: Id;
  title: string;
  description: string;
  emoji: SmallEmoji;
  role_ids: Id[];
  channel_ids: Id[];
}

export interface Prompt {
  id?: Id;
  title: string;
  options: Option[];
  single_select: boolean;
  required: boolean;
  in_onboarding: boolean;
}

export interface Onboarding {
  enabled: boolean;
  prompts: Prompt[];
  default_channel_ids: Id[];
}

/** A channel that the welcome recommends. `action_type` 1 asks to write there. */
export interface Signpost {
  channel_id: Id;
  title: string;
  description?: string;
  emoji?: SmallEmoji;
  action_type?: number;
}

/** The welcome screen and the guide together. */
export interface Welcome {
  screenOn: boolean;
  description: string;
  channels: Signpost[];
  guideOn: boolean;
  greeting: string;
  steps: Signpost[];
  resources: Signpost[];
}

export interface RaidProtection {
  enabled: boolean;
  joins_per_minute: number | null;
  normal: number;
  limit: number | null;
  longer_limits: number[];
  active_until: string | null;
  invites_closed_until: string | null;
  waiting: number;
}

export type Step = "rules" | "roles" | "guide";

/** Return the parts that a member has yet to meet, in their order. Held members meet nothing after the rules. */
export function stepsFor(guild: Pick<Guild, "id" | "features" | "owner_id">, member: Member, nowMs: number): Step[] {
  if (member.holds) return member.holds & Hold.RULES ? ["rules"] : [];
  const has = (feature: string) => guild.features?.includes(feature);
  const asked = ((member.flags ?? 0) & (STARTED_ONBOARDING | COMPLETED_ONBOARDING)) === STARTED_ONBOARDING;
  const fresh = guild.owner_id !== member.user.id && nowMs - Date.parse(member.joined_at) < NEW_MS;
  const steps: Step[] = asked && has(Feature.ONBOARDING) ? ["roles"] : [];
  return fresh && (has(Feature.SCREEN) || has(Feature.GUIDE) || has(Feature.ONBOARDING)) ? [...steps, "guide"] : steps;
}

/** Return the lines of a text that are not empty. */
export const linesOf = (text: string): string[] => text.split("\n").map((line) => line.trim()).filter(Boolean);
