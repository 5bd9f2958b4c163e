// The page in a community's settings that exports the whole community.
import { type JSX, Show } from "solid-js";
import { lastGuildExport, startGuildExport } from "../../actions/imports/guildExport.ts";
import { bytes } from "../../core/time/duration.ts";
import { roughly } from "../../core/imports/imports.ts";
import { full, longDate } from "../../core/time/time.ts";
import type { Id } from "../../core/api/types.ts";
import { guildExport as text } from "../../i18n/guildExport.ts";
import { draftOf } from "../../parts/shell/drafts.ts";
import { ProofDialog } from "../../parts/users/Proof.tsx";
import { guilds } from "../../store/guilds/guilds.ts";
import { myId } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { saveFile } from "../../parts/shell/saveFile.ts";
import { attempt } from "../../ui/toast.tsx";
import { createLoad, Loaded } from "../console/pieces.tsx";
import styles from "../settings/Settings.module.css";
import { Amounts, Bar, keepLooking, Note } from "./pieces.tsx";

/** Time between two looks at an export that the server still writes. */
const LOOK_MS = 1000;

export default function GuildExport(props: { guildId: Id }): JSX.Element {
  return (
    <div class={styles.section}>
      <h1>{text.title}</h1>
      <Show when={guilds[props.guildId]?.owner_id === myId()} fallback={<p class="soft">{text.ownerOnly}</p>}>
        <p class="soft">{text.intro}</p>
        <div>
          <p>{text.has}</p>
          <p>{text.lacks}</p>
        </div>
        <Last guildId={props.guildId} />
      </Show>
    </div>
  );
}

function Last(props: { guildId: Id }): JSX.Element {
  const last = createLoad(() => props.guildId, lastGuildExport);
  const status = () => last.value()?.status;
  const wait = () => (status() === "completed" && last.value()?.wait_s) || 0;
  keepLooking(last, () => (status() === "running" ? LOOK_MS : Math.min(wait(), 60) * 1000));
  const asking = draftOf(`export.${props.guildId}`, () => "");
  const start = (password: string) => startGuildExport(props.guildId, password, (seconds) => text.tooEarly({ time: roughly(seconds) })).then(last.reload);
  // The address on this page may have expired.
  const download = async () => {
    const url = (await lastGuildExport(props.guildId))?.download_url;
    if (url) saveFile(url);
    else await last.reload();
  };
  return (
    <Loaded call={last}>
      {() => (
        <>
          <Show when={status() !== "failed" && last.value()}>
            {(one) => (
              <section class={styles.part}>
                <div role="status">
                  <h2>{status() === "running" ? text.running : text.ready({ date: full(Date.parse(one().created_at)) })}</h2>
                  <p class="soft">{status() === "running" ? text.runningIntro : text.until({ date: longDate(Date.parse(one().expires_at)) })}</p>
                </div>
                <Amounts counts={{ messages: one().messages, files: one().files }} />
                <Show when={status() === "completed"} fallback={<Bar label={text.running} percent={Math.floor(100 * one().progress)} />}>
                  <div>
                    <Button kind="primary" icon="download" onClick={() => void attempt(download)}>
                      {text.download({ size: bytes(one().size_bytes ?? 0) })}
                    </Button>
                  </div>
                </Show>
              </section>
            )}
          </Show>
          <Show when={status() === "failed"}>
            <Note bad>{text.failed}</Note>
          </Show>
          <div>
            <Button kind={status() === "completed" ? "plain" : "primary"} disabled={status() === "running" || wait() > 0} onClick={() => asking.set("open")}>
              {status() === "completed" ? text.again : text.create}
            </Button>
          </div>
          <Show when={wait()}>{(seconds) => <p class="soft small">{text.tooEarly({ time: roughly(seconds()) })}</p>}</Show>
          <Show when={asking()}>
            <ProofDialog title={text.question({ community: guilds[props.guildId]?.name ?? "" })} intro={text.warning} action={text.create} run={start} onClose={asking.clear} />
          </Show>
        </>
      )}
    </Loaded>
  );
}
