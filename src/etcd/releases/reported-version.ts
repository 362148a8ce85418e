/** Returns the text if it is a version, such as `3.6.18` or `3.7.0-rc.1`, as a member or a binary reports it. */
export function reportedVersion(text: string | undefined): string | undefined {
  return /^\d{1,6}\.\d{1,6}\.\d{1,6}(?:[-+][\w.+-]{1,60})?$/.exec(text ?? '')?.[0]
}
