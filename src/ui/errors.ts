import { getFips } from 'node:crypto'

import { DeployError, DeployErrors, exitCode, specificCode, type ErrorJson, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import type { Colors } from './colors.ts'
import { adviceLines, cleanLine, lastLines } from './text.ts'

/**
 * Formats an error for the terminal. A `DeployError` is an expected failure, which says what was `tried`, what the
 * other side `answered`, and what to do `next`. `DeployErrors` holds several. Anything else is a bug.
 */
export function wordError(thrown: unknown, colors: Colors): string {
  const error = explainFipsError(thrown)
  if (error instanceof DeployErrors) return wordProblems(error, colors)
  if (error instanceof DeployError) return errorLines(error, hostsOf([error]), colors).join('\n')
  return wordBug(error, colors)
}

export function exitCodeOf(error: unknown): ExitCode {
  return error instanceof DeployError || error instanceof DeployErrors ? error.exitCode : exitCode.failed
}

export function errorJson(thrown: unknown): ErrorJson {
  const error = explainFipsError(thrown)
  if (error instanceof DeployErrors) {
    const { code, message, problems } = error
    return { code, message, exitCode: error.exitCode, problems: problems.map((each) => errorJson(each)) }
  }
  if (error instanceof DeployError) {
    const { code, message, host, tried, answered, next } = error
    return {
      code,
      message,
      exitCode: error.exitCode,
      host,
      tried,
      answered,
      next: next.length === 0 ? undefined : next,
    }
  }
  return { code: 'internal-error', message: messageOf(error), exitCode: exitCode.failed, stack: stackOf(error) }
}

/** In FIPS mode, OpenSSL can reject any algorithm, key size or passphrase, which is no bug of this program. */
function explainFipsError(error: unknown): unknown {
  const { code, message } = error instanceof Error ? (error as NodeJS.ErrnoException) : {}
  if (!/^ERR_(OSSL|CRYPTO)_/.test(String(code)) || getFips() === 0) return error
  return new DeployError({
    code: 'fips-forbids',
    message: 'this controller is in FIPS mode, and its OpenSSL has rejected an algorithm, a key or a passphrase',
    answered: message,
    next: 'use keys of ECDSA or of RSA with at least 2048 bits and a longer passphrase, or a controller without FIPS mode',
  })
}

const maxTriedLines = 5
const maxAnswerLines = 20
const maxStackLines = 40

function errorLines(error: DeployError, hosts: string, colors: Colors): string[] {
  const mark = error.exitCode === exitCode.interrupted ? colors.yellow('◼') : colors.red('✖')
  const host = hosts === '' ? '' : `${colors.bold(hosts)}: `
  // Only a code that names a particular failure is shown, with a pointer to the manual.
  const code = specificCode(error)
  return [
    `${mark} ${host}${cleanLine(error.message)}`,
    ...field('tried', error.tried === undefined ? [] : lastLines(error.tried, maxTriedLines), colors),
    ...field('answered', error.answered === undefined ? [] : lastLines(error.answered, maxAnswerLines), colors),
    ...field('next', adviceLines(error.next), colors),
    ...field(
      'code',
      code === undefined ? [] : [colors.dim(`${cleanLine(code)} (${manual('docs/troubleshooting.md')})`)],
      colors,
    ),
  ]
}

function field(name: string, lines: string[], colors: Colors): string[] {
  const label = name.padEnd(10)
  return lines
    .filter((line, index) => line !== '' || index > 0)
    .map((line, index) => `    ${index === 0 ? colors.dim(label) : ' '.repeat(label.length)}${line}`)
}

function wordProblems({ message, problems }: DeployErrors, colors: Colors): string {
  // If several hosts have the same error, show it once, with all their names.
  const identicalErrors = Map.groupBy(problems, ({ message, tried, answered, next }) =>
    JSON.stringify([message, tried, answered, next]),
  )
  const blocks = [...identicalErrors.values()].flatMap((group) => {
    const [first] = group
    return first === undefined ? [] : [errorLines(first, hostsOf(group), colors).join('\n')]
  })
  return [colors.bold(cleanLine(message)), ...blocks].join('\n\n')
}

function hostsOf(errors: DeployError[]): string {
  return cleanLine([...new Set(errors.flatMap(({ host }) => host ?? []))].join(', '))
}

function wordBug(error: unknown, colors: Colors): string {
  return [
    `${colors.red('✖')} ${cleanLine(messageOf(error))}`,
    ...lastLines(stackOf(error), maxStackLines).map((line) => `    ${colors.dim(line)}`),
    '',
    'This is a bug in etcd-deploy. Please report it with the lines above.',
    'You can run the same command again: it reads the hosts again and resumes.',
  ].join('\n')
}

function messageOf(error: unknown): string {
  return error instanceof Error ? `${error.name}: ${error.message}` : `thrown: ${String(error)}`
}

function stackOf(error: unknown): string {
  if (!(error instanceof Error)) return ''
  // A stack begins with the message, which is printed separately.
  const frames = (error.stack ?? '').split('\n').slice(error.message.split('\n').length)
  const cause = error.cause instanceof Error ? [`caused by ${messageOf(error.cause)}`, stackOf(error.cause)] : []
  return [...frames, ...cause].map((line) => line.trim()).join('\n')
}
