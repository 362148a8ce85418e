import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

import { DeployError, exitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { readText } from '#base/text-file.ts'
import { exportHint, importHint, syntaxHint } from './hints.ts'

/** Explains why an inventory, a playbook or a file that it imports could not be loaded, with the line and the fix. */
export async function loadFailure(file: string, error: unknown, what: 'inventory' | 'playbook'): Promise<DeployError> {
  if (error instanceof DeployError) return error
  const message = error instanceof Error ? error.message : String(error)
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  const facts = { exitCode: exitCode.usage, cause: error }
  if (code === 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX') {
    return new DeployError({
      ...facts,
      message: `${errorLocation(error) ?? file}: ${message}`,
      next: syntaxHint(message),
    })
  }
  if (error instanceof SyntaxError) {
    const location = errorLocation(error) ?? (await findSyntaxErrorLocation(file))
    const next = exportHint(message)
    return new DeployError({ ...facts, message: `${location ?? file}: ${message}`, ...(next && { next }) })
  }
  if (code === 'ERR_MODULE_NOT_FOUND' || code === 'ERR_UNSUPPORTED_DIR_IMPORT') {
    const url = error instanceof Error && 'url' in error ? String(error.url) : undefined
    const { importer = file, word, next } = importHint(message, url)
    return new DeployError({ ...facts, message: `${await findImportLocation(importer, word)}: ${message}`, next })
  }
  if (code === 'ERR_PACKAGE_IMPORT_NOT_DEFINED' && /"#(features|steps)\//.test(message)) {
    const next = `Of the built-in playbooks, copy only up.ts: see ${manual('docs/playbooks.md')}`
    return new DeployError({ ...facts, message: `${file} imports a private step of etcd-deploy`, next })
  }
  return new DeployError({ ...facts, message: `${errorLocation(error) ?? file}: the ${what} throws: ${message}` })
}

/** Returns the file and line that Node prints above the stack, or else the first one in the stack. */
function errorLocation(error: unknown): string | undefined {
  return error instanceof Error ? locationInStack(error.stack ?? '') : undefined
}

/** For JavaScript, the syntax error of an import has no line number, but `node --check` prints it. */
async function findSyntaxErrorLocation(file: string): Promise<string | undefined> {
  // In TypeScript, `node --check` would report the first type as the error.
  if (file.endsWith('ts')) return undefined
  const checked = promisify(execFile)(process.execPath, ['--check', file], { timeout: 10_000 })
  return checked.then(
    () => undefined,
    (error: unknown) =>
      error instanceof Error && 'stderr' in error ? locationInStack(String(error.stderr)) : undefined,
  )
}

/** Finds the line that imports the specifier `word`, such as `./site`, as Node reports only the file. */
async function findImportLocation(importer: string, word: string | undefined): Promise<string> {
  if (word === undefined) return importer
  const lines = (await readText(importer).catch(() => '')).split('\n')
  const lineIndex = lines.findIndex((line) => [`'${word}'`, `"${word}"`].some((quoted) => line.includes(quoted)))
  return lineIndex === -1 ? importer : `${importer}:${lineIndex + 1}`
}

function locationInStack(stack: string): string | undefined {
  const location =
    /^(?:file:\/\/)?(\/.*?:\d+)$/m.exec(stack)?.[0] ?? /(file:\/\/\/[^\s)]*?:\d+)(?::\d+)?\)?$/m.exec(stack)?.[1]
  return location?.startsWith('file:') === true ? fileURLToPath(location) : location
}
