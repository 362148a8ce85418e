import { homedir } from 'node:os'
import { dirname, isAbsolute, relative, resolve } from 'node:path'

import { usageError, type DeployError } from '#base/errors.ts'
import { suggestAsIs } from '#base/suggest.ts'
import type { SecretOption } from '#inventory/define.ts'
import { pathText, type InventoryProblem } from '#inventory/mistakes/describe.ts'
import type { SecretSource } from '#inventory/model.ts'
import { nameProblem } from '#inventory/names.ts'
import { secretSource } from '#inventory/secret-source.ts'
import { flagOf, type CommonOptions } from '#session/options.ts'
import type { AskPerson } from '#ui/ask.ts'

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
  /** False with `--no-try`. */
  try?: boolean
}

export interface Answering {
  /** The absolute path of the new inventory. */
  file: string
  /** Undefined without a terminal. */
  ask: Pick<AskPerson, 'text'> | undefined
  /** Returns the problems of an inventory with the answers so far. */
  problemsOf(raw: Raw): readonly InventoryProblem[]
  print(line: string): void
}

export type Raw = Record<string, unknown>

interface Question {
  option: 'cluster' | 'etcd' | 'nodes' | 'sshUser' | 'sshPort' | 'sshKey' | 'sshSudo' | 'tls'
  /** Without them, it is never asked, and only a flag gives the value. */
  words?: string
  path: readonly string[]
  /** Describes the default. Without it, the answer is required. */
  otherwise?: string
  /** The answer that Enter gives to a required question. */
  offered?: string
  read?(text: string, file: string): unknown
}

const questions: readonly Question[] = [
  { option: 'cluster', words: 'Name of the cluster', path: ['cluster'] },
  { option: 'etcd', words: 'Full version of etcd', path: ['version'], offered: '3.6.18' },
  { option: 'nodes', words: 'Addresses of the nodes, or NAME=ADDRESS', path: ['nodes'], read: nodesIn },
  { option: 'sshUser', words: 'SSH user', path: ['ssh', 'user'], otherwise: 'the same as ssh' },
  { option: 'sshPort', path: ['ssh', 'port'], otherwise: 'the same as ssh', read: portIn },
  {
    option: 'sshKey',
    words: 'Private key',
    path: ['ssh', 'key'],
    otherwise: 'the keys of your SSH agent and the default keys in ~/.ssh',
    read: keyPath,
  },
  {
    option: 'sshSudo',
    words: 'Use sudo: yes, no, or prompt if sudo needs a password',
    path: ['ssh', 'sudo'],
    otherwise: 'yes, unless the user is root',
    read: sudoIn,
  },
  { option: 'tls', words: 'TLS: mutual, server or off', path: ['tls', 'mode'], otherwise: 'mutual' },
]

/** Builds the inventory from flags and answers. An invalid flag is an error; an invalid answer repeats the question. */
export async function answersOf(options: InitOptions, context: Answering): Promise<Raw> {
  const missing = questions.filter(({ option, otherwise }) => otherwise === undefined && options[option] === undefined)
  if (context.ask === undefined && missing.length > 0) throw unanswered(missing)
  let raw: Raw = {}
  for (const question of questions) raw = await answered(raw, question, options, context)
  return raw
}

async function answered(raw: Raw, question: Question, options: InitOptions, context: Answering): Promise<Raw> {
  const { option, words, otherwise, offered } = question
  const given = options[option]
  if (given !== undefined) {
    const next = withAnswer(raw, question, given, context)
    if (typeof next === 'object') return next
    throw usageError(`${flagOf(option)}: ${next}`)
  }
  const { ask, print } = context
  if (ask === undefined || words === undefined || (options.yes === true && otherwise !== undefined)) return raw
  const byEnter = otherwise ?? offered
  for (;;) {
    const typed = await ask.text(byEnter === undefined ? words : `${words} (Enter: ${byEnter})`, flagOf(option))
    const answer = typed.trim() || (offered ?? '')
    if (answer === '' && otherwise !== undefined) return raw
    const next = answer === '' ? 'an answer is required' : withAnswer(raw, question, answer, context)
    if (typeof next === 'object') return next
    print(`  ${next}`)
  }
}

/** Returns the inventory with this answer, or the reason why the answer is invalid. */
function withAnswer(raw: Raw, { path, read }: Question, answer: string, { file, problemsOf }: Answering): Raw | string {
  const value = read === undefined ? answer : read(answer, file)
  if (value instanceof Error) return value.message
  const next = withValue(raw, path, value)
  const problem = problemsOf(next).find((each) => path.every((key, index) => each.path[index] === key))
  if (problem === undefined) return next
  return problem.path.length === path.length ? problem.reason : `${pathText(problem.path)}: ${problem.reason}`
}

function withValue(raw: Raw, [key = '', below]: readonly string[], value: unknown): Raw {
  return { ...raw, [key]: below === undefined ? value : { ...(raw[key] as Raw | undefined), [below]: value } }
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
export function sourceOf(flag: string, text: string, label: string): SecretSource {
  const source = secretSource(secretIn(text), label, { home: homedir(), folder: process.cwd() })
  if (source !== undefined) return source
  throw usageError(`${flag} takes the source of the secret: prompt, env:NAME or file:PATH`)
}

function unanswered(missing: readonly Question[]): DeployError {
  const flags = missing.map(({ option }) => flagOf(option))
  return usageError(
    `${flags.join(', ')} ${flags.length === 1 ? 'is' : 'are'} missing, and there is no terminal for questions`,
    suggestAsIs`init --cluster prod --etcd 3.6.18 --nodes 10.0.0.1,10.0.0.2,10.0.0.3`,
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
