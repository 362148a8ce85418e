/** Returns the version that a member or a binary reports, such as `3.6.17` or `3.7.0-rc.1`, or undefined if the text is none. */
export function reportedVersion(text: string | undefined): string | undefined {
  return /^\d{1,6}\.\d{1,6}\.\d{1,6}(?:[-+][\w.+-]{1,60})?$/.exec(text ?? '')?.[0]
}
