import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Returns the unit tests that replace modules. Each needs its own process, or other files would get its mocks. */
export function mockingModules(): string[] {
  return filesWith('test/unit', /\bvi\.(mock|doMock|resetModules)\(/)
}

/** Returns the unit tests that also have a long run. */
export function withLongRun(): string[] {
  return filesWith('test/unit', /\/long-run\.ts'/)
}

/**
 * Returns the tests that other systems, such as macOS, leave out: those that run the scripts or programs of hosts with
 * one of these helpers, and those that begin with a comment `// Needs Linux: REASON`.
 */
export function needingLinux(): string[] {
  return filesWith(
    'test/programs',
    /^\/\/ Needs Linux: |\/(local-shell|local-script|recording-sudo|local-etcd|releases\/prepare)\.ts'|\b(localHost|shellServer)\b/,
  )
}

export function needingOpenssl(): string[] {
  return filesWith('test/programs', /\bopenssl[(']|\/(foreign-material|company-ca|signed-store)\.ts'/)
}

const repository = join(import.meta.dirname, '..')

function filesWith(folder: string, text: RegExp): string[] {
  const all = globSync(`${folder}/**/*.test.ts`, { cwd: repository })
  return all.filter((file) => text.test(readFileSync(join(repository, file), 'utf8')))
}
