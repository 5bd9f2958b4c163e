// The error of a request that the server refused or did not answer.

/** A refused request with its HTTP `status` and Discord's error `code`. Status 0 means that the server did not answer. */
export class Refusal extends Error {
  readonly status: number;
  readonly code: number;
  /** One sentence for each invalid field, by path such as "username". */
  readonly fields: Record<string, string>;
  /** The whole response, for errors that carry more than a sentence. */
  details: unknown;

  constructor(status: number, code: number, message: string, fields: Record<string, string> = {}) {
    super(message);
    this.status = status;
    this.code = code;
    this.fields = fields;
  }

  /** Whether the same request may succeed later. */
  get passing(): boolean {
    return this.status === 0 || this.status >= 500;
  }
}

/** Return the message of anything that was thrown. */
export const reasonOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Return whether a change of credentials definitely had no effect. A 401 may answer the automatic retry of one that has succeeded. */
export const isFinalRefusal = (error: unknown): boolean => error instanceof Refusal && !error.passing && error.status !== 401;
