// One part of what a newcomer meets: loads the part, and shows its dialog.
import { createSignal, type JSX, onMount } from "solid-js";
import { getAnswers, getForm, getOnboarding, getWelcome, saveAnswers, submitForm } from "../../../actions/community/welcome.ts";
import type { Id } from "../../../core/api/types.ts";
import type { Answer, Step } from "../../../core/community/welcome.ts";
import { newcomers as text } from "../../../i18n/newcomers.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { navigate } from "../../../ui/router.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import { FormDialog } from "./FormDialog.tsx";
import { GuideDialog } from "./GuideDialog.tsx";
import { RolesDialog } from "./RolesDialog.tsx";

type View = () => JSX.Element;

async function rules(guildId: Id, close: () => void): Promise<View | null> {
  const form = await getForm(guildId);
  const send = async (answers: Answer[]) => {
    if ((await submitForm(guildId, form, answers)).application_status === "SUBMITTED") say(text.requests.sent);
    close();
  };
  return () => <FormDialog guildId={guildId} community={guilds[guildId]?.name ?? ""} form={form} onSend={send} onClose={close} />;
}

async function roles(guildId: Id, close: () => void, first: boolean): Promise<View | null> {
  const [onboarding, chosen] = await Promise.all([getOnboarding(guildId), getAnswers(guildId)]);
  const prompts = onboarding.prompts.filter((one) => one.in_onboarding || !first || chosen.length);
  if (!prompts.length) return null;
  return () => <RolesDialog guildId={guildId} prompts={prompts} chosen={chosen} onSend={(ids) => saveAnswers(guildId, ids).then(close)} onClose={close} />;
}

async function guide(guildId: Id, close: () => void): Promise<View | null> {
  const [welcome, onboarding, chosen] = await Promise.all([getWelcome(guildId), getOnboarding(guildId), getAnswers(guildId)]);
  const answers = onboarding.prompts.flatMap((one) => one.options).filter((one) => chosen.includes(one.id as Id));
  const suggested = onboarding.enabled ? [...new Set([...answers.flatMap((one) => one.channel_ids), ...onboarding.default_channel_ids])] : [];
  if (!welcome.screenOn && !welcome.guideOn && !suggested.length) return null;
  const open = (channelId: Id) => {
    close();
    navigate(`/channels/${guildId}/${channelId}`);
  };
  return () => <GuideDialog guildId={guildId} welcome={welcome} suggested={suggested} onOpen={open} onClose={close} />;
}

/** `first` is set if the person has just joined, and did not ask for this part. */
export function Arrival(props: { guildId: Id; step: Step; first?: boolean; onClose: () => void }): JSX.Element {
  const [view, setView] = createSignal<View | null>(null);
  onMount(async () => {
    const { first = false } = props;
    const done = await attempt(async () => {
      const found = await { rules, roles, guide }[props.step](props.guildId, props.onClose, first);
      setView(() => found);
    });
    if (view()) return;
    if (done && !first) say(text.nothing);
    props.onClose();
  });
  return <>{view()?.()}</>;
}
