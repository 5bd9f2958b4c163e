// An import after its start: progress, the way to the invitation, the report, and the undo.
import { createSignal, type JSX, Show } from "solid-js";
import { previewUndo } from "../../actions/imports/imports.ts";
import { byReason, type Import, roughly, type Step } from "../../core/imports/imports.ts";
import { full, stamp } from "../../core/time/time.ts";
import { imports as text } from "../../i18n/imports.ts";
import { settings } from "../../i18n/settings.ts";
import { allHidden, HiddenChannels, hiddenIn } from "../../parts/imports/HiddenChannels.tsx";
import { mayIn } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { today } from "../../store/time/clock.ts";
import { Button } from "../../ui/Button.tsx";
import { navigate } from "../../ui/router.ts";
import { saveFile } from "../../parts/shell/saveFile.ts";
import { sending } from "../../ui/sending.ts";
import { ask, Buttons, Part } from "../console/pieces.tsx";
import { Again } from "./Again.tsx";
import { TokenField } from "./FromBot.tsx";
import styles from "./Imports.module.css";
import type { Steer } from "./One.tsx";
import { Amounts, amountsOf, Bar, counted, Failure, limitsOf, Losses, nameOf, percentage, Problem, sentenceOf, sourceOf } from "./pieces.tsx";
import { Upload } from "./Upload.tsx";

interface Props {
  one: Import;
  steer: Steer;
  onDiscard: () => void;
}

export function Started(props: Props): JSX.Element {
  const arrived = () => props.one.state === "done" || props.one.state === "following";
  return (
    <>
      <Progress {...props} />
      <Show when={arrived() && props.one.guild_id}>{(id) => <Next guildId={id()} canBridge={props.one.state === "following"} closed={props.one.check?.closed_channels.map((each) => each.id) ?? []} />}</Show>
      <Show when={!props.one.state.startsWith("undo")}>
        <Part
          title={text.report.title}
          intro={props.one.losses.length ? text.report.intro : arrived() ? text.report.nothing : text.report.nothingYet}
          actions={<Button icon="download" onClick={() => download(props.one)}>{text.report.download}</Button>}
        >
          <Show when={props.one.losses.length}>
            <Losses losses={props.one.losses} />
          </Show>
        </Part>
      </Show>
      <Show when={["done", "undone"].includes(props.one.state) && props.one.path}>{(path) => <Upload path={path()} />}</Show>
      <Show when={props.one.steps.includes("undo")}>
        <Undo {...props} />
      </Show>
    </>
  );
}

function Progress(props: Props): JSX.Element {
  const words = text.run;
  const state = () => props.one.state as keyof typeof words.titles;
  const can = (step: Step) => props.one.steps.includes(step);
  const underWay = () => ["running", "paused", "stopped"].includes(state());
  const needsToken = () => props.one.problem?.reason.startsWith("token_") ?? false;
  const gone = () => props.one.problem?.reason === "community_deleted";
  const nothingNew = () => state() === "done" && props.one.check?.again && !Object.values(props.one.done).some(Boolean);
  const [token, setToken] = createSignal("");
  const steerWithToken = async (step: Step) => {
    await props.steer(step, { token: token().trim() || undefined });
    setToken("");
  };
  const toggle = sending(() => steerWithToken(can("pause") ? "pause" : "resume"));
  const finish = () => {
    const [warning, action] = props.one.follow ? [words.finishFollowing, words.finish] : [words.finishEarly, words.end];
    ask({ title: words.finishQuestion({ name: nameOf(props.one) }), text: warning, action, harmless: true, run: () => steerWithToken("finish") });
  };
  const doing = () => (props.one.channel ? words.channel({ name: props.one.channel }) : props.one.phase && words.phases[props.one.phase]);
  const left = () => {
    const [percent, seconds] = [percentage(props.one.percent), props.one.remaining_s];
    return state() === "running" && seconds ? words.left({ percent, time: roughly(seconds) }) : percent;
  };
  return (
    <Part title={words.titles[state()]} intro={nothingNew() ? words.nothingNew : !gone() && words.intros[state()]}>
      <Show when={underWay() && !gone()}>
        <div class={styles.progress}>
          <Bar label={words.progress} percent={props.one.percent} halted={state() !== "running"} />
          <div class={`${styles.ends} small`}>
            <p class="cut grow soft">{doing()}</p>
            <p>{left()}</p>
          </div>
        </div>
      </Show>
      <Show when={!state().startsWith("undo") && !nothingNew() && !gone()} fallback={state() === "undoing" && <Bar label={words.titles.undoing} />}>
        <Amounts counts={props.one.done} />
      </Show>
      <Show when={state() === "following" && props.one.fetched_at}>{(at) => <p class="soft small">{words.fetched({ when: stamp(Date.parse(at()), today()) })}</p>}</Show>
      <Show when={props.one.problem}>{(problem) => <Problem of={problem()} />}</Show>
      <form class={styles.form} onSubmit={(event) => (event.preventDefault(), toggle.busy() || void toggle.send())}>
        <Show when={needsToken()}>
          <TokenField label={words.token} value={token()} onInput={setToken} />
        </Show>
        <Failure of={toggle.error()} />
        <Buttons>
          {/* One button pauses and resumes, and is not disabled meanwhile, so that it keeps the focus. */}
          <Show when={can("pause") || can("resume")}>
            <Button type="submit" kind={can("pause") ? "plain" : "primary"} icon={can("pause") ? "pause" : "play"} disabled={needsToken() && !token().trim()}>
              {can("pause") ? words.pause : words.resume}
            </Button>
          </Show>
          <Show when={gone()}>
            <Again one={props.one} primary>{text.check.anew}</Again>
          </Show>
          <Show when={can("finish") && state() !== "running"}>
            <Button onClick={finish}>{props.one.follow ? words.finish : words.end}</Button>
          </Show>
          <Show when={state() === "done" || state() === "undone"}>
            <Again one={props.one}>{words.again}</Again>
          </Show>
          <Show when={can("discard")}>
            <Button kind="quiet" onClick={() => props.onDiscard()}>
              {words.discard}
            </Button>
          </Show>
        </Buttons>
      </form>
    </Part>
  );
}

/** `closed` has the channels whose access the source does not know. */
function Next(props: { guildId: string; canBridge: boolean; closed: string[] }): JSX.Element {
  const manages = () => guilds[props.guildId] && mayIn(props.guildId, "ADMINISTRATOR");
  return (
    <Part title={text.next.title} intro={manages() ? text.next.intro : text.next.foreign}>
      <Show when={manages()}>
        <HiddenChannels guildId={props.guildId} hidden={hiddenIn(props.guildId).filter((one) => props.closed.includes(one.id))} />
      </Show>
      <Buttons>
        <Show when={manages()}>
          <Button kind={allHidden(props.guildId) ? "plain" : "primary"} icon="mail" onClick={() => navigate(`/settings/guild/${props.guildId}/imported`)}>
            {text.next.invite}
          </Button>
        </Show>
        <Show when={manages() && props.canBridge}>
          <Button icon="link" onClick={() => navigate(`/settings/guild/${props.guildId}/bridge`)}>
            {settings.communityTabs.bridge}
          </Button>
        </Show>
        <Show when={guilds[props.guildId]}>{(guild) => <Button onClick={() => navigate(`/channels/${props.guildId}`)}>{text.next.open({ name: guild().name })}</Button>}</Show>
        <Button kind={manages() ? "quiet" : "plain"} onClick={() => navigate(`/console/communities/${props.guildId}/authors`)}>
          {text.next.authors}
        </Button>
      </Buttons>
    </Part>
  );
}

function Undo(props: Props): JSX.Element {
  const words = text.undo;
  const { busy, error, send } = sending(async () => {
    const name = nameOf(props.one);
    const { members, messages, exact } = await previewUndo(props.one.id);
    const lost = [members > 0 && words.members({ count: members }), messages > 0 && (exact ? words.messages : words.moreMessages)({ count: messages })].filter(Boolean);
    ask({
      title: words.question({ name }),
      text: words.warning,
      details: () => (lost.length ? lost.map((one) => <p class="bad">{one}</p>) : <p>{words.harmless}</p>),
      typed: lost.length ? name : undefined,
      action: words.action,
      run: () => props.steer("undo"),
    });
  });
  return (
    <Part title={words.title} intro={words.intro} actions={<Button busy={busy()} onClick={() => void send()}>{words.open}</Button>}>
      <Failure of={error()} />
    </Part>
  );
}

/** Save the report as plain text. */
function download(one: Import): void {
  const losses = byReason(one.losses).flatMap((sum) => [counted(sentenceOf(sum), sum.count), ...sum.named.map((each) => `    ${counted(each.subject, each.count)}`)]);
  const lines = [
    text.report.heading({ name: nameOf(one), source: sourceOf(one) }),
    `${full(Date.parse(one.started_at ?? one.created_at))} · ${text.states[one.state]}`,
    "",
    ...amountsOf(one.done).map(([name, amount, note]) => `${name}: ${amount}${note ? ` (${note})` : ""}`),
    "",
    ...(one.warnings ?? []).map((each) => `${sentenceOf(each)} ${limitsOf(each)}\n`),
    ...(losses.length ? [text.report.intro, ...losses] : [text.report.nothing]),
  ];
  saveFile(new Blob([`${lines.join("\n")}\n`], { type: "text/plain;charset=utf-8" }), `import-${one.id}.txt`);
}
