// The sentences for why a feed can't be read or can't post, and for what to do about it.
import type { FeedPreviewObject } from "../../../core/api/schema.ts";
import { feeds as text } from "../../../i18n/feeds.ts";

type Problem = NonNullable<FeedPreviewObject["problem"]>;

/** A problem without a remedy names one in its own sentence. */
const REMEDIES: Record<Problem, keyof typeof text.remedies | null> = {
  disabled: "operator",
  blocked: "operator",
  delayed: "operator",
  unreachable: "retried",
  certificate: "retried",
  forbidden: "retried",
  not_found: "retried",
  server_error: "retried",
  no_feed: "retried",
  malformed: "retried",
  youtube_unavailable: "retried",
  gone: "address",
  no_entries: "address",
  too_large: "address",
  too_complex: "address",
  url_lost: "address",
  rejected: "channel",
  busy: "fewer",
  duplicate: "remove",
  invalid_url: null,
  https_required: null,
  too_slow: null,
  tag_required: null,
  playlist_full: null,
  playlist_personal: null,
  github_webhook: null,
};

/** Return the sentence for a problem, also for one that only a later server knows. */
export function describeProblem(problem: string): string {
  const { rate_limited, url_missing, server_error } = text.problems;
  const sentences: Record<string, string> = { ...text.problems, busy: rate_limited, url_lost: url_missing };
  return sentences[problem] ?? server_error;
}

/** Return the problem of a feed that has been added, followed by its remedy. */
export function describeWithRemedy(problem: string): string {
  const remedy = REMEDIES[problem as Problem];
  return remedy ? `${describeProblem(problem)} ${text.remedies[remedy]}` : describeProblem(problem);
}
