type Style = (text: string) => string

export interface Colors {
  bold: Style
  dim: Style
  red: Style
  green: Style
  yellow: Style
  cyan: Style
}

export const noColors: Colors = { bold: same, dim: same, red: same, green: same, yellow: same, cyan: same }

export type Environment = Readonly<Record<string, string | undefined>>

/** Uses colours only on a terminal or with FORCE_COLOR, and never with NO_COLOR (https://no-color.org). */
export function wantsColors(isTTY: boolean, env: Environment): boolean {
  if (env.NO_COLOR !== undefined && env.NO_COLOR !== '') return false
  if (env.FORCE_COLOR !== undefined && env.FORCE_COLOR !== '') return env.FORCE_COLOR !== '0'
  return isTTY && env.TERM !== 'dumb'
}

/** Loads chalk only if colours are wanted. */
export async function loadColors(requested: boolean): Promise<Colors> {
  if (!requested) return noColors
  const { Chalk } = await import('chalk')
  return new Chalk({ level: 1 })
}

/** The colours for an output of this process. */
export function loadColorsFor(stream: 'stdout' | 'stderr'): Promise<Colors> {
  return loadColors(wantsColors(process[stream].isTTY, process.env))
}

function same(text: string): string {
  return text
}
