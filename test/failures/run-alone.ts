import { quote } from '#base/quote.ts'

export interface Which {
  /** The path of the file in the repository. */
  file: string
  /** The name of the test or suite with those of the suites around it. It is empty for a whole file. */
  name: string
  isTest: boolean
  /** These variables determine which tests and hosts are chosen. */
  env: Record<'LAB' | 'RELEASE' | 'SEED', string | undefined>
}

/** The command line that runs one test or suite. */
export function runAlone({ file, name, isTest, env }: Which): string {
  const variables = Object.entries(env).flatMap(([key, value]) => (value ? [`${key}=${value}`] : []))
  // -t expects a regular expression that may match other tests too, so the name is quoted and anchored.
  const pattern = `^${name.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)}${isTest ? '$' : ''}`
  const only = name === '' ? [] : ['-t', quote(pattern)]
  return [...variables, 'npx vitest run --project integration', file, ...only].join(' ')
}
