// Tests a call's path from this browser, and tells the operator what to fix.
import { createSignal, type JSX, onMount } from "solid-js";
import { obstacle, tryVoice } from "../../../actions/voice/voiceCheck.ts";
import { reasonOf } from "../../../core/api/refusal.ts";
import { type CallDiagnosis, diagnoseCall } from "../../../core/console/callTest.ts";
import { callTest as text } from "../../../i18n/callTest.ts";
import { voiceCheck } from "../../../i18n/voiceSettings.ts";
import { Button } from "../../../ui/Button.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./CallTest.module.css";

interface Result {
  cause: CallDiagnosis["cause"] | "testing" | "browser" | "failed";
  text: string;
  fix: string;
}

async function testCall(): Promise<Result> {
  const missing = obstacle("speak");
  if (missing) return { cause: "browser", text: missing.text, fix: missing.way };
  try {
    const { udp, tcp } = await tryVoice();
    const { cause, addresses } = diagnoseCall([...udp.tried, ...tcp.tried]);
    return { cause, text: text[cause].text, fix: cause === "noAddress" ? text.noAddress.fix : text[cause].fix({ addresses }) };
  } catch (error) {
    return { cause: "failed", text: voiceCheck.failed, fix: reasonOf(error) };
  }
}

/** With `linksToSettings`, a problem comes with a link to the console. */
export function CallTest(props: { linksToSettings?: boolean; takesFocus?: boolean }): JSX.Element {
  const testing: Result = { cause: "testing", text: voiceCheck.testing.text, fix: voiceCheck.testing.way };
  const [result, setResult] = createSignal(testing);
  const run = async () => {
    setResult(testing);
    setResult(await testCall());
  };
  onMount(() => void run());
  const needsSettings = () => props.linksToSettings && !["testing", "ok", "browser"].includes(result().cause);
  return (
    <section
      ref={(section) => onMount(() => props.takesFocus && section.focus())}
      tabindex="-1"
      class={styles.test}
      aria-label={text.title}
      data-result={result().cause}
    >
      <Icon name={result() === testing ? "clock" : result().cause === "ok" ? "check" : "warning"} size={18} />
      <div aria-live="polite">
        <b>{result().text}</b>
        <p class="soft">{result().fix}</p>
      </div>
      <div class={styles.actions}>
        <Button busy={result() === testing} onClick={() => void run()}>
          {voiceCheck.again}
        </Button>
        <a href={needsSettings() ? "/console/voice" : "/voice-check"} target="_blank" rel="noopener">
          {needsSettings() ? text.settings : text.microphone}
        </a>
      </div>
    </section>
  );
}
