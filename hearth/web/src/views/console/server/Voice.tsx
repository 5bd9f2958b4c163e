// Voice: the calls and media processes of now, the voice check, and the settings.
import { createSignal, type JSX, Show } from "solid-js";
import { bytes } from "../../../core/time/duration.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { Button } from "../../../ui/Button.tsx";
import { Buttons, Loaded, Page, Part, Table } from "../pieces.tsx";
import { CallTest } from "../setup/CallTest.tsx";
import { createSettings, SettingsForm } from "./SettingsForm.tsx";
import { createServer } from "./state.ts";
import { RestartNotice, TaskButton, TaskResult } from "./tasks.tsx";

const text = consoleServer.voice;
const { figures } = consoleServer.overview;

export default function Voice(): JSX.Element {
  const server = createServer();
  const settings = createSettings(server.reload);
  const [isTesting, setTesting] = createSignal(false);
  return (
    <Page title={consoleFrame.names.voice}>
      <Loaded call={server}>
        {(state) => (
          <>
            <Part title={text.rooms}>
              <Table
                label={text.rooms}
                rows={state().rooms}
                nothing={text.noRooms}
                columns={[
                  { title: text.channel, cell: (room) => <bdi>{room.channel ?? text.private}</bdi> },
                  { title: text.community, cell: (room) => room.guild && <bdi>{room.guild}</bdi> },
                  { title: text.people, number: true, cell: (room) => room.people },
                ]}
              />
            </Part>
            <Show when={state().machine.voice_processes.length}>
              <Part title={text.processes}>
                <Table
                  label={text.processes}
                  rows={state().machine.voice_processes}
                  nothing=""
                  columns={[
                    { title: text.process, cell: (one) => (one.process === "main" ? text.main : one.process) },
                    { title: text.port, number: true, cell: (one) => one.port },
                    { title: text.people, number: true, cell: (one) => one.peers },
                    { title: text.video, number: true, cell: (one) => Math.round((one.video_bitrate ?? 0) / 1000) },
                    { title: text.uploadLimit, number: true, cell: (one) => (one.upload_limit ? Math.round(one.upload_limit / 1000) : "–") },
                    { title: figures.lag, number: true, cell: (one) => `${Math.round(one.lag_s * 1000)} ms` },
                    { title: figures.memory, number: true, cell: (one) => bytes(one.resident_bytes) },
                    { title: text.restarts, number: true, cell: (one) => one.restarts },
                  ]}
                />
              </Part>
            </Show>
            <Part title={text.check} intro={text.checkIntro} actions={<TaskButton server={server} name="voice">{text.run}</TaskButton>}>
              <Show when={!isTesting()} fallback={<CallTest takesFocus />}>
                <Buttons>
                  <Button onClick={() => setTesting(true)}>{text.browser}</Button>
                </Buttons>
              </Show>
              <TaskResult server={server} names={["voice"]} verdict />
            </Part>
            <Loaded call={settings}>
              {() => (
                <>
                  <SettingsForm settings={settings} title={text.network} names={["voice.addresses", "voice.stun", "voice.public_port", "voice.public_tcp_port", "voice.turn", "voice.turn_secret"]} />
                  <RestartNotice server={server} />
                  <SettingsForm settings={settings} title={text.limits} names={["voice.upload_kbps", "voice.viewer_kbps", "voice.p2p", "voice.guests_check"]} />
                </>
              )}
            </Loaded>
          </>
        )}
      </Loaded>
    </Page>
  );
}
