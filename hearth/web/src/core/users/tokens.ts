// Reads what a token says about itself.

/** Return the ID of a token's user, which is its first part. Only the server knows whether the token is valid. */
export function userIdOf(token: string | null): string | undefined {
  try {
    return token ? atob(token.split(".")[0] ?? "") : undefined;
  } catch {
    return undefined;
  }
}
