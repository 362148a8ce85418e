import { serviceLines, variablesOf, type UnitLine } from '#deployed/service/unit-lines.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { AddedToService, ObservedProcess } from '../state.ts'

/** A setting of a drop-in, with the file that holds it. */
export interface AddedLine extends UnitLine {
  path: string
}

/** A variable for etcd that does not come from the settings of etcd-deploy. */
export interface ExternalVariable {
  name: string
  value: string
  /** Undefined if `systemctl set-environment` has set it. */
  path: string | undefined
  /** systemd reads it after the settings of etcd-deploy, so it replaces their value. */
  wins: boolean
}

/** Reads the settings of all drop-ins as systemd does: sorted by file name, and only the first file of each name. */
export function addedLines({ dropIns }: AddedToService): AddedLine[] {
  const byName = new Map<string, (typeof dropIns)[number]>()
  for (const dropIn of dropIns) {
    const name = dropIn.path.slice(dropIn.path.lastIndexOf('/') + 1)
    if (!byName.has(name)) byName.set(name, dropIn)
  }
  return [...byName]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([, { path, text }]) => serviceLines(text).map((line) => ({ ...line, path })))
}

/**
 * Returns the values that drop-ins add to a list setting of systemd, such as `ExecStart`. An empty value resets the
 * list. `dropsUnits` is true in that case, because the values of the unit file itself are then dropped too.
 */
export function addedListValues(lines: readonly AddedLine[], key: string): { added: AddedLine[]; dropsUnits: boolean } {
  const all = lines.filter((line) => line.key === key)
  const last = all.findLastIndex(({ value }) => value === '')
  return { added: all.slice(last + 1), dropsUnits: last !== -1 }
}

/**
 * Returns the variables that etcd gets from other sources than our environment file, whose path is `env`. Merges
 * variables in systemd's order: its own environment, `Environment=`, then the files, etcd-deploy's first.
 */
export function externalVariables(added: AddedToService, env: string): ExternalVariable[] {
  const lines = addedLines(added)
  const unset = new Set(addedListValues(lines, 'UnsetEnvironment').added.flatMap(({ value }) => value.split(/\s+/)))
  const variables = new Map<string, ExternalVariable>()
  for (const [name, value] of Object.entries(added.environment)) {
    const path = added.environmentLines.findLast(({ text }) => text.includes(`${name}=`))?.path
    variables.set(name, { name, value, path, wins: false })
  }
  for (const { value: text, path } of addedListValues(lines, 'Environment').added)
    for (const [name, value] of variablesOf(text)) variables.set(name, { name, value, path, wins: false })
  const files = addedListValues(lines, 'EnvironmentFile').added.map(({ value }) => value.replace(/^-/, ''))
  for (const { path, text } of added.environmentFiles.filter((file) => file.path !== env && isNamed(file.path, files)))
    for (const line of text.split('\n'))
      for (const [name, value] of variablesOf(line).slice(0, 1)) variables.set(name, { name, value, path, wins: true })
  return [...variables.values()].filter(({ name }) => isForEtcd(name) && !unset.has(name))
}

/** systemd expands patterns (`*.env`) and specifiers (`%n`) in these paths. */
function isNamed(path: string, files: readonly string[]): boolean {
  return files.some((file) => {
    // A pattern with many wildcards can take exponential time. The host has listed this file, so assume that it
    // matches.
    if (file.length + path.length > 1000 || file.split(/[*%]/).length > 4) return true
    const pattern = file.replaceAll(/%.|[\\^$.*+?()[\]{}|]/g, (token) =>
      token.startsWith('%') || token === '*' ? '.*' : token === '?' ? '.' : `\\${token}`,
    )
    return new RegExp(`^${pattern}$`).test(path)
  })
}

export function isForEtcd(name: string): boolean {
  return /^(ETCD_\w{0,200}|GOMAXPROCS)$/.test(name)
}

/**
 * Removes the variables that only other sources set from the observed process. They must not count as a difference from
 * the inventory, because a restart would not remove them. preflight/service.ts refuses harmful ones. `envText` is the
 * content of our environment file.
 */
export function withoutExternalVariables(
  process: ObservedProcess,
  added: AddedToService,
  envText = '',
): ObservedProcess {
  const managedVariables = envValues(envText)
  // No file needs to be skipped, hence the empty path: the variables of our own file are kept below anyway.
  const externalNames = new Set(externalVariables(added, '').map(({ name }) => name))
  if (externalNames.size === 0) return process
  const environment = Object.entries(process.environment).filter(
    ([name]) => name in managedVariables || !externalNames.has(name),
  )
  return { ...process, environment: Object.fromEntries(environment) }
}
