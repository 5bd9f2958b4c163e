// The result of an import's check, and the choices before its start.
import { createSignal, type JSX, Show } from "solid-js";
import { bytes } from "../../core/time/duration.ts";
import { type Check, roughly } from "../../core/imports/imports.ts";
import { imports } from "../../i18n/imports.ts";
import { me } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { Choice, Switch, TextField } from "../../ui/Field.tsx";
import { sending } from "../../ui/sending.ts";
import { Buttons, Part } from "../console/pieces.tsx";
import styles from "./Imports.module.css";
import type { Steer } from "./One.tsx";
import { Amounts, Failure, Losses, Note } from "./pieces.tsx";
import { protectForm } from "../../ui/unsaved/forms.ts";
import { GradualFor } from "../../ui/Gradual.tsx";

const text = imports.check;

/** `live` says that a bot reads the source, so new messages can follow. */
export function Checked(props: { check: Check; live: boolean; steer: Steer; onDiscard: () => void }): JSX.Element {
  const [owner, setOwner] = createSignal(me().username);
  // Neither answer is harmless, so none is preset.
  const [access, setAccess] = createSignal<"" | "open" | "hidden">("");
  const [follow, setFollow] = createSignal(false);
  const { busy, error, send } = sending(async () => {
    if (props.check.closed_channels.length && !access()) throw new Error(text.chooseFirst);
    await props.steer("start", { owner: owner().trim(), follow: follow(), open_channels: access() === "open" });
  });
  const disk = () => {
    const { needed_bytes: needed, free_bytes: free } = props.check;
    return free === null ? bytes(needed) : text.diskOf({ needed: bytes(needed), free: bytes(free) });
  };
  return (
    <>
      <Part title={props.check.again ? text.holds : text.comes} intro={props.check.again && text.again}>
        <Amounts counts={props.check.counts} exact={props.check.exact} />
        <dl class={styles.costs}>
          <div>
            <dt>{text.duration}</dt>
            <dd>{text.about({ time: roughly(props.check.duration_s) })}</dd>
          </div>
          <div>
            <dt>{text.disk}</dt>
            <dd>{disk()}</dd>
          </div>
        </dl>
        <Show when={props.check.needed_bytes > (props.check.free_bytes ?? Infinity)}>
          <Note>{text.tight}</Note>
        </Show>
      </Part>
      <Part title={text.losses} intro={!props.check.losses.length && text.nothing}>
        <Show when={props.check.losses.length}>
          <Losses losses={props.check.losses} />
        </Show>
      </Part>
      <Part title={text.options}>
        <form ref={protectForm} class={styles.form} onSubmit={(event) => (event.preventDefault(), void send())}>
          <Show when={!props.check.again}>
            <TextField label={text.owner} hint={text.ownerHint} autocomplete="off" maxlength="100" value={owner()} onInput={(event) => setOwner(event.currentTarget.value)} />
          </Show>
          <Show when={props.check.closed_channels.length}>
            {(count) => (
              <div>
                <Choice tall label={text.access({ count: count() })} value={access()} options={[["open", text.open], ["hidden", text.hide]]} onChange={setAccess} />
                <p class={`${styles.hint} soft small`}>{text.openHint}</p>
                <ul class={styles.names}>
                  <GradualFor each={props.check.closed_channels}>{(one) => <li>#{one.name}</li>}</GradualFor>
                </ul>
              </div>
            )}
          </Show>
          <Show when={props.live}>
            <Switch label={text.follow} hint={text.followHint} checked={follow()} onChange={setFollow} />
          </Show>
          <Failure of={access() && error() === text.chooseFirst ? "" : error()} />
          <Buttons>
            <Button type="submit" kind="primary" busy={busy()} disabled={!owner().trim()}>
              {text.start}
            </Button>
            <Button kind="quiet" onClick={() => props.onDiscard()}>
              {text.discard}
            </Button>
          </Buttons>
        </form>
      </Part>
    </>
  );
}
