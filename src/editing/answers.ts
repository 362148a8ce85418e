import { homedir } from 'node:os'
import { dirname, isAbsolute, relative, resolve } from 'node:path'

import { usageError, type DeployError } from '#base/errors.ts'
import { suggestAsIs } from '#base/suggest.ts'
import { recommendedRelease } from '#etcd/releases/named-releases.ts'
import type { SecretOption } from '#inventory/define.ts'
import { pathText, type InventoryProblem } from '#inventory/mistakes/describe.ts'
import type { SecretSource } from '#inventory/model.ts'
import { nameProblem } from '#inventory/names.ts'
import { secretSource } from '#inventory/secret-source.ts'
import { flagOf, type CommonOptions } from '#session/options.ts'
import type { AskPerson } from '#ui/ask.ts'

/** The flags of `init`, the command that writes a new inventory. It asks for the values that no flag gives. */
export interface InitOptions extends CommonOptions {
  cluster?: string
  etcd?: string
  nodes?: string
  sshUser?: string
  sshPort?: string
  sshKey?: string
  sshSudo?: string
  tls?: string
  state?: string
  binaries?: string
  /** False with `--no-try`, which skips the trial connection to the hosts. */
  try?: boolean
}

export interface AnswerContext {
  /** The absolute path of the new inventory. */
  file: string
  /** Undefined without a terminal. */
  ask: Pick<AskPerson, 'text'> | undefined
  /** Returns the problems of an inventory with the answers so far. */
  problemsOf(raw: Raw): readonly InventoryProblem[]
  print(line: string): void
}

/** The values of the new inventory, before they are validated. */
export type Raw = Record<string, unknown>

interface Question {
  option: 'cluster' | 'etcd' | 'nodes' | 'sshUser' | 'sshPort' | 'sshKey' | 'sshSudo' | 'tls'
  /** The text of the question. If absent, the question is never asked, and only a flag gives the value. */
  prompt?: string
  /** Where the answer goes in the inventory. */
  path: readonly string[]
  /** Describes the default. Without it, the answer is required. */
  defaultDescription?: string
  /** The answer that Enter gives to a required question. */
  suggestedAnswer?: string
  /** Converts the answer to the inventory's value, or returns an `Error`. `file` is the path of the inventory. */
  read?(text: string, file: string): unknown
}

const questions: readonly Question[] = [
  { option: 'cluster', prompt: 'Name of the cluster', path: ['cluster'] },
  { option: 'etcd', prompt: 'Full version of etcd', path: ['version'], suggestedAnswer: recommendedRelease },
  { option: 'nodes', prompt: 'Addresses of the nodes, or NAME=ADDRESS', path: ['nodes'], read: nodesIn },
  { option: 'sshUser', prompt: 'SSH user', path: ['ssh', 'user'], defaultDescription: 'the same as ssh' },
  { option: 'sshPort', path: ['ssh', 'port'], defaultDescription: 'the same as ssh', read: portIn },
  {
    option: 'sshKey',
    prompt: 'Private key',
    path: ['ssh', 'key'],
    defaultDescription: 'the keys of your SSH agent and the default keys in ~/.ssh',
    read: keyPath,
  },
  {
    option: 'sshSudo',
    prompt: 'Use sudo: yes, no, or prompt if sudo needs a password',
    path: ['ssh', 'sudo'],
    defaultDescription: 'yes, unless the user is root',
    read: sudoIn,
  },
  { option: 'tls', prompt: 'TLS: mutual, server or off', path: ['tls', 'mode'], defaultDescription: 'mutual' },
]

/**
 * Builds the inventory of `init` from flags and answers. An invalid flag is an error; an invalid answer repeats the
 * question.
 */
export async function askForInventory(options: InitOptions, context: AnswerContext): Promise<Raw> {
  const missing = questions.filter(
    ({ option, defaultDescription }) => defaultDescription === undefined && options[option] === undefined,
  )
  if (context.ask === undefined && missing.length > 0) throw unanswered(missing)
  let raw: Raw = {}
  for (const question of questions) raw = await withQuestionAnswered(raw, question, options, context)
  return raw
}

async function withQuestionAnswered(
  raw: Raw,
  question: Question,
  options: InitOptions,
  context: AnswerContext,
): Promise<Raw> {
  const { option, prompt, defaultDescription, suggestedAnswer } = question
  const flagValue = options[option]
  if (flagValue !== undefined) {
    const rawOrReason = withAnswer(raw, question, flagValue, context)
    if (typeof rawOrReason === 'object') return rawOrReason
    throw usageError(`${flagOf(option)}: ${rawOrReason}`)
  }
  const { ask, print } = context
  // `--yes` accepts the defaults, but still asks the required questions.
  if (ask === undefined || prompt === undefined || (options.yes === true && defaultDescription !== undefined))
    return raw
  const defaultText = defaultDescription ?? suggestedAnswer
  for (;;) {
    const typed = await ask.text(
      defaultText === undefined ? prompt : `${prompt} (Enter: ${defaultText})`,
      flagOf(option),
    )
    const answer = typed.trim() || (suggestedAnswer ?? '')
    if (answer === '' && defaultDescription !== undefined) return raw
    const rawOrReason = answer === '' ? 'an answer is required' : withAnswer(raw, question, answer, context)
    if (typeof rawOrReason === 'object') return rawOrReason
    print(`  ${rawOrReason}`)
  }
}

/** Returns the inventory with this answer, or the reason why the answer is invalid. */
function withAnswer(
  raw: Raw,
  { path, read }: Question,
  answer: string,
  { file, problemsOf }: AnswerContext,
): Raw | string {
  const value = read === undefined ? answer : read(answer, file)
  if (value instanceof Error) return value.message
  const next = withValue(raw, path, value)
  // The inventory is still incomplete, so only problems at or below this question's path count.
  const problem = problemsOf(next).find((each) => path.every((key, index) => each.path[index] === key))
  if (problem === undefined) return next
  return problem.path.length === path.length ? problem.reason : `${pathText(problem.path)}: ${problem.reason}`
}

function withValue(raw: Raw, [key = '', subkey]: readonly string[], value: unknown): Raw {
  return { ...raw, [key]: subkey === undefined ? value : { ...(raw[key] as Raw | undefined), [subkey]: value } }
}

/** Converts a path that is relative to the current directory into one that is relative to the inventory. */
function keyPath(path: string, file: string): string {
  const home = `${homedir()}/`
  if (path.startsWith(home)) return `~/${path.slice(home.length)}`
  if (path.startsWith('~') || isAbsolute(path)) return path
  const fromInventory = relative(dirname(file), resolve(path))
  return fromInventory.startsWith('.') ? fromInventory : `./${fromInventory}`
}

function portIn(answer: string): unknown {
  return /^\d+$/.test(answer) ? Number(answer) : new Error(`${JSON.stringify(answer)} is not a number`)
}

function sudoIn(answer: string): unknown {
  if (answer === 'yes' || answer === 'no') return answer === 'yes'
  const password = secretIn(answer)
  if (password !== undefined) return { password }
  return new Error(`${JSON.stringify(answer)} is none of yes, no, prompt, env:NAME, file:PATH`)
}

/** Converts `prompt`, `env:NAME` or `file:PATH` to the source of a secret in an inventory. */
export function secretIn(text: string): SecretOption | undefined {
  if (text === 'prompt') return text
  const [, from, where = ''] = /^(env|file):(.+)$/.exec(text) ?? []
  if (from === undefined) return undefined
  return from === 'env' ? { env: where } : { file: where }
}

/** Parses an option that names a secret's source. The error never shows the value, which may be the secret itself. */
export function parseSecretSource(flag: string, text: string, label: string): SecretSource {
  const source = secretSource(secretIn(text), label, { home: homedir(), folder: process.cwd() })
  if (source !== undefined) return source
  throw usageError(`${flag} takes the source of the secret: prompt, env:NAME or file:PATH`)
}

function unanswered(missing: readonly Question[]): DeployError {
  const flags = missing.map(({ option }) => flagOf(option))
  return usageError(
    `${flags.join(', ')} ${flags.length === 1 ? 'is' : 'are'} missing, and there is no terminal for questions`,
    suggestAsIs`init --cluster prod --etcd ${recommendedRelease} --nodes 10.0.0.1,10.0.0.2,10.0.0.3`,
  )
}

/** Converts `10.0.0.1 10.0.0.2` or `db1=10.0.0.1,db2=etcd2.example.com` to the `nodes` of an inventory. */
function nodesIn(text: string): Record<string, { address: string }> | Error {
  const words = text.split(/[\s,]+/).filter((word) => word !== '')
  const nodes = words.map((word, index): [string, { address: string }] => {
    const at = word.indexOf('=')
    return at === -1 ? [`node${index + 1}`, { address: word }] : [word.slice(0, at), { address: word.slice(at + 1) }]
  })
  const names = nodes.map(([name]) => name)
  const [wrong] = names.flatMap((name) => nameProblem(name) ?? [])
  if (wrong !== undefined) return new Error(wrong)
  const twice = names.find((name, index) => names.indexOf(name) < index)
  if (twice !== undefined) return new Error(`two nodes have the name ${JSON.stringify(twice)}`)
  return Object.fromEntries(nodes)
}
