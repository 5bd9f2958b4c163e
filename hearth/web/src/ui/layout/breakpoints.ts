// The breakpoint that scripts and style sheets share.

/**
 * Matches phones in portrait and landscape. Style sheets write `@media (--phone)`, which the build expands.
 * The second width keeps a tablet's layout unchanged while its keyboard is open.
 */
export const PHONE_QUERY = "((max-width: 768px) or ((max-width: 960px) and (max-height: 480px)))";
