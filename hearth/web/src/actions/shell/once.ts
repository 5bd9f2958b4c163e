// Sign-ups and password resets. Their token cannot be replayed, so a retry first tries to log in.
import { Refusal } from "../../core/api/refusal.ts";
import { serverNow } from "../../core/time/serverClock.ts";
import { keep, read } from "../../store/shell/kept.ts";

const STORAGE_KEY = "unconfirmed";
const MAX_AGE_MS = 3_600_000;

interface Attempt {
  /** The name of the account. */
  name: string;
  sentAt: number;
}

/** Return the last attempt whose outcome is unknown. It survives a reload. */
export function unconfirmed(): Attempt | undefined {
  const attempt = read<Attempt | null>(STORAGE_KEY, null);
  return attempt && serverNow() - attempt.sentAt < MAX_AGE_MS ? attempt : undefined;
}

/** Forget the last attempt, because its account is logged in. */
export function confirmAttempt(): void {
  keep(STORAGE_KEY, null);
}

/** Call `send`, unless `recover` returns the result of an unconfirmed attempt with the same name. */
export async function sendOnce<T>(name: string, send: () => Promise<T>, recover: () => Promise<T | undefined>): Promise<T> {
  const earlier = unconfirmed();
  const isRetry = earlier?.name === name;
  if (!isRetry) keep(STORAGE_KEY, { name, sentAt: serverNow() } satisfies Attempt);
  try {
    const result = (isRetry ? await recover() : undefined) ?? (await send());
    keep(STORAGE_KEY, null);
    return result;
  } catch (error) {
    // A rejected retry settles nothing, because the first attempt may have been still running.
    if (!isRetry && error instanceof Refusal && !error.passing) keep(STORAGE_KEY, null);
    throw error;
  }
}
