// Shows a video's statistics, and explains what limits its quality.
import { createUniqueId, Index, type JSX, Show } from "solid-js";
import type { VideoDetails, VideoStats } from "../../../core/voice/videoDetails.ts";
import { call } from "../../../i18n/call.ts";
import { voiceQuality } from "../../../i18n/voiceQuality.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { DetailsPanel } from "../DetailsPanel.tsx";
import panelStyles from "../Quality.module.css";
import styles from "./Room.module.css";

const text = voiceQuality.stream;

interface Props {
  details: VideoDetails | undefined;
  isOwn?: boolean;
}

const formatBitrate = (kbits: number) =>
  kbits >= 1000
    ? voiceQuality.mbits({ number: Math.round(kbits / 100) / 10 })
    : voiceQuality.kbits({ number: Math.round(kbits) });
const formatCodec = (codec: string) => codec.replace(/^H(?=26)/, "H.");

export function summarize({ width, height, frameRate, codec, kbits }: VideoStats): string {
  return voiceQuality.video({
    width: String(width),
    height: String(height),
    frames: Math.round(frameRate),
    codec: formatCodec(codec),
    rate: formatBitrate(kbits),
  });
}

function explainLimit({ details, isOwn }: Props): { cause: string; advice?: string } | undefined {
  const limit = details?.limit;
  if (!limit) return undefined;
  if (limit === "server_upload" || limit === "codec") return text.limit[limit];
  return (isOwn ? text.ownLimit : text.limit)[limit];
}

function rowsOf({ details, isOwn }: Props): [name: string, value: string][] {
  if (!details?.stats) return [];
  const { codec, width, height, frameRate, kbits, lossPercent, isHardware, implementation } = details.stats;
  const kind = isHardware === undefined ? "" : isHardware ? text.hardware : text.software;
  const rows: [string, string][] = [
    [text.codec, formatCodec(codec)],
    [isOwn ? text.encoder : text.decoder, [kind, implementation].filter(Boolean).join(" · ")],
    [call.stream.resolution, `${width} × ${height}`],
    [call.stream.frameRate, call.stream.fps({ number: Math.round(frameRate) })],
    [text.bitrate, formatBitrate(kbits)],
    [voiceQuality.lost, lossPercent === undefined ? "" : voiceQuality.percent({ number: Math.round(lossPercent * 10) / 10 })],
    [text.limitedViewers, String(details.limitedViewers || "")],
  ];
  return rows.filter(([, value]) => value);
}

/** Covers the last frame of a video that the server has paused. */
export function PausedNotice(props: Props): JSX.Element {
  return (
    <Show when={props.details?.paused}>
      <p class={styles.paused} role="status">
        <b>{text.paused}</b> <span>{explainLimit(props)?.cause}</span>
      </p>
    </Show>
  );
}

export function LimitNotice(props: Props): JSX.Element {
  return (
    <Show when={!props.details?.paused && explainLimit(props)}>
      {(limit) => (
        <p class={`${styles.plate} ${styles.limit}`} role="status">
          <Icon name="warning" size={14} /> {limit().cause}
        </p>
      )}
    </Show>
  );
}

export function StreamDetails(props: Props): JSX.Element {
  const id = createUniqueId();
  let button!: HTMLButtonElement;
  return (
    <>
      <IconButton ref={button} icon="signal" label={text.label} popovertarget={id} aria-haspopup="dialog" />
      <DetailsPanel id={id} button={button} label={text.label} side="below">
        <p class={panelStyles.words}>{explainLimit(props)?.cause ?? text.label}</p>
        <Show when={explainLimit(props)?.advice}>{(advice) => <p>{advice()}</p>}</Show>
        <Show when={props.details?.stats} fallback={<p>{props.isOwn ? text.unwatched : voiceQuality.notYet}</p>}>
          <dl>
            <Index each={rowsOf(props)}>
              {(row) => (
                <div>
                  <dt>{row()[0]}</dt>
                  <dd>{row()[1]}</dd>
                </div>
              )}
            </Index>
          </dl>
        </Show>
        <Show when={!props.details?.stats?.isHardware && props.details?.softwareReason}>
          {(reason) => <p>{text.softwareReason[reason()]}</p>}
        </Show>
      </DetailsPanel>
    </>
  );
}
