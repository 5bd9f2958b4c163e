// Names of text channels.

/** Remove the hyphens that leading and trailing spaces became while typing. Phone keyboards add such spaces. */
export function trimChannelName(name: string): string {
  return name.replace(/^-+|(?<!-)-+$/g, "") || name;
}
