// Time out, kick or ban people, or delete a person's last hour: with a reason, and an offer to undo it.
import { createSignal, type JSX, Show } from "solid-js";
import { actOn } from "../../../actions/moderation/desk.ts";
import { ban, kick, timeOut } from "../../../actions/guilds/guilds.ts";
import { deleteLastHour } from "../../../actions/moderation/undo.ts";
import type { Outcome } from "../../../core/moderation/desk.ts";
import { wordsOf } from "../../../core/api/refusals.ts";
import type { Id } from "../../../core/api/types.ts";
import { desk } from "../../../i18n/desk.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import { span } from "../../shell/durations.ts";
import { offerUndo } from "../undoOffer.tsx";
import { isTimedOut } from "./Signals.tsx";
import { namesOf } from "./words.ts";
import { Presets } from "../../../ui/fields/Presets.tsx";

const text = dialogs.moderate;

export type Deed = "timeout" | "kick" | "ban" | "messages";

const TIMES_S = [60, 300, 3600, 86_400, 604_800];
const DELETED: [string, string][] = [["0", text.none], ["3600", text.hour], ["86400", text.day], ["604800", text.week]];

/** Show for whom an action on many failed, and return the others. */
export function reported(guildId: Id, { done, failed }: Outcome): Id[] {
  const [first] = failed;
  if (first) say(desk.act.failed({ names: namesOf(guildId, failed.map((one) => one.user_id)), reason: wordsOf(first.code, first.message) }), true);
  return done;
}

/** "messages" takes one person. `reason` and `seconds` fill in the fields. */
export function Act(props: { guildId: Id; userIds: Id[]; what: Deed; reason?: string; seconds?: number; onClose: () => void; onDone?: () => void }): JSX.Element {
  // People who are removed lose their nicknames here, so the words are chosen before.
  const { guildId, userIds, what, onClose, onDone } = props;
  const first = userIds[0] as Id;
  const names = new Map(userIds.map((id) => [id, nameIn(guildId, id)]));
  const name = nameIn(guildId, first);
  const many = userIds.length > 1 ? namesOf(guildId, userIds) : "";
  const words = what === "messages" ? desk.act.messages : text[what];
  const [reason, setReason] = createSignal(props.reason?.slice(0, 512) ?? "");
  // Most bans are for what someone has just posted, and Undo brings the messages back.
  const [seconds, setSeconds] = createSignal(props.seconds ?? 3600);
  const times = [...new Set([...TIMES_S, seconds()])].sort((a, b) => a - b).map((each): [string, string] => [String(each), span(each)]);
  if (userIds.some((id) => isTimedOut(guildId, id))) times.push(["0", text.end]);
  const [busy, setBusy] = createSignal(false);

  const send = async (): Promise<Id[]> => {
    if (many) {
      const action = what === "timeout" ? { action: what, duration_seconds: seconds() } : what === "ban" ? { action: what, delete_message_seconds: seconds() } : { action: "kick" as const };
      return reported(guildId, await actOn(guildId, userIds, action, reason()));
    }
    if (what === "timeout") await timeOut(guildId, first, seconds(), reason());
    else if (what === "ban") await ban(guildId, first, reason(), seconds());
    else await kick(guildId, first, reason());
    return userIds;
  };
  const run = async () => {
    if (what === "messages") {
      const count = await deleteLastHour(guildId, first, reason());
      return count ? offerUndo(guildId, what, userIds, desk.act.messages.done({ count })) : say(desk.act.messages.none);
    }
    const done = await send();
    const count = done.length;
    const one = names.get(done[0] ?? "");
    if (one === undefined) return;
    const sentence = count > 1 ? desk.act[what].doneMany({ count }) : desk.act[what].done({ name: one });
    offerUndo(guildId, what, done, what === "timeout" && !seconds() ? desk.act.ended({ count }) : sentence);
  };
  const submit = async () => {
    setBusy(true);
    if (!(await attempt(run))) return void setBusy(false);
    onClose();
    onDone?.();
  };
  return (
    <Dialog
      title={many && what !== "messages" ? desk.act[what].many({ count: userIds.length }) : words.title({ name })}
      intro={words.intro}
      cancel
      onClose={onClose}
      onSubmit={() => void submit()}
      actions={
        <Button type="submit" kind="bad" busy={busy()}>
          {words.action}
        </Button>
      }
    >
      <Show when={many}>
        <p>{many}</p>
      </Show>
      <Show when={what === "timeout" || what === "ban"}>
        <Presets
          label={what === "ban" ? text.messages : text.duration}
          value={String(seconds())}
          options={what === "ban" ? DELETED : times}
          onChange={(value) => setSeconds(Number(value))}
        />
      </Show>
      <TextField label={text.reason} hint={text.sharedReasonHint} maxlength="512" value={reason()} onInput={(event) => setReason(event.currentTarget.value)} />
    </Dialog>
  );
}
