// Ends the bridge, with a last notice in the owner's words.
import { createSignal, type JSX, Show } from "solid-js";
import { finishBridge } from "../../../actions/imports/bridge.ts";
import type { BridgeObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { bridge as text } from "../../../i18n/bridge.ts";
import styles from "../../../parts/imports/claims.module.css";
import { Button } from "../../../ui/Button.tsx";
import { Switch, TextArea } from "../../../ui/Field.tsx";
import { Buttons, FormDialog } from "../../console/pieces.tsx";
import { Note } from "../pieces.tsx";

const MAX_NOTICE_LENGTH = 2000;

export function Finish(props: { guildId: Id; bridge: BridgeObject; onChange: () => Promise<void> }): JSX.Element {
  const [isOpen, setOpen] = createSignal(false);
  const [notice, setNotice] = createSignal("");
  const [force, setForce] = createSignal(false);
  const disconnected = () => props.bridge.channels.filter((each) => each.state === "off").map((each) => `#${each.name}`);
  const finish = () => finishBridge(props.guildId, notice().trim(), force()).then(props.onChange);
  return (
    <section class={styles.stack}>
      <div>
        <h2>{text.finishTitle}</h2>
        <p class="soft">{text.finishEffect}</p>
      </div>
      <Buttons>
        <Button busy={props.bridge.state === "finishing"} onClick={() => setOpen(true)}>
          {text.finish}
        </Button>
      </Buttons>
      <Show when={isOpen()}>
        <FormDialog
          title={text.finishTitle}
          intro={text.finishEffect}
          action={text.finish}
          bad
          run={finish}
          onClose={() => setOpen(false)}
        >
          <Show when={disconnected().join(", ")}>
            {(channels) => <Note>{text.disconnectedAtFinish({ channels: channels() })}</Note>}
          </Show>
          <TextArea
            label={text.lastNotice}
            hint={text.lastNoticeHint}
            rows={4}
            maxLength={MAX_NOTICE_LENGTH}
            value={notice()}
            onInput={(event) => setNotice(event.currentTarget.value)}
          />
          <Show when={props.bridge.state === "finish_failed"}>
            <Switch label={text.force} hint={text.forceEffect} checked={force()} onChange={setForce} />
          </Show>
        </FormDialog>
      </Show>
    </section>
  );
}
