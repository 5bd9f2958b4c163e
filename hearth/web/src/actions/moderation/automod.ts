// Reads and changes the automod rules of a community.
import { request } from "../../api/client.ts";
import { changedFields, withEdits } from "../../core/api/edits.ts";
import type { DryRun, Rule, RuleForm } from "../../core/moderation/automod.ts";
import type { Id } from "../../core/api/types.ts";
import { noteChange } from "../../store/moderation/cases.ts";
import { learn } from "../../store/users/users.ts";

const base = (guildId: Id) => `/guilds/${guildId}/auto-moderation`;

export const listRules = (guildId: Id): Promise<Rule[]> => request("GET", `${base(guildId)}/rules`);

/** Change a rule, or create one without an ID. */
export async function saveRule(guildId: Id, ruleId: Id | undefined, body: Partial<RuleForm>): Promise<void> {
  await (ruleId ? request("PATCH", `${base(guildId)}/rules/${ruleId}`, { body }) : request("POST", `${base(guildId)}/rules`, { body }));
  noteChange("rules", guildId);
}

/** Save what a form has changed since it opened with `initial`. */
export async function editRule(guildId: Id, ruleId: Id, initial: RuleForm, edited: RuleForm): Promise<void> {
  const change = changedFields(initial, edited);
  if (change.trigger_metadata) {
    // The server replaces all of a rule's lists at once.
    const current = await request<Rule>("GET", `${base(guildId)}/rules/${ruleId}`);
    change.trigger_metadata = withEdits(current.trigger_metadata, initial.trigger_metadata, edited.trigger_metadata);
  }
  await saveRule(guildId, ruleId, change);
}

export async function deleteRule(guildId: Id, ruleId: Id): Promise<void> {
  await request("DELETE", `${base(guildId)}/rules/${ruleId}`);
  noteChange("rules", guildId);
}

/** Return what a rule would have caught. */
export async function tryRule(guildId: Id, form: RuleForm): Promise<DryRun> {
  const run = await request<DryRun>("POST", `${base(guildId)}/dry-run`, { body: { ...form, actions: undefined } });
  for (const one of run.catches) learn(one.user);
  return run;
}
