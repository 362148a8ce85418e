/**
 * Turns a name from a host into one word that means nothing to a shell, a path or a string of TypeScript, and is no
 * option. Other characters are percent-encoded, so that different names stay different and the usual ones stay as they
 * are.
 */
export function plainWord(text: string): string {
  return encoded(text, /^[.-]|[^\w.@:+%-]/gu, 255)
}

/** The same for a path on a host. */
export function plainPath(text: string): string {
  return encoded(text, /^-|[^\w.@:+%/-]/gu, 4096)
}

function encoded(text: string, odd: RegExp, longest: number): string {
  const hex = (character: string): string =>
    Buffer.from(character).toString('hex').toUpperCase().replaceAll(/../g, '%$&')
  return text.slice(0, longest).replaceAll(odd, hex).slice(0, longest)
}
