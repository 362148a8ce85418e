import { serviceLines, variablesOf, type UnitLine } from '#deployed/service/unit-lines.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { AddedToService, ObservedProcess } from '../state.ts'

/** A setting of a drop-in, with the file that holds it. */
export interface AddedLine extends UnitLine {
  path: string
}

/** A variable for etcd that does not come from the settings of etcd-deploy. */
export interface GivenVariable {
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

/** The remaining values of a list: an empty value removes all earlier ones, also those of the unit. */
export function listOf(lines: readonly AddedLine[], key: string): { added: AddedLine[]; dropsUnits: boolean } {
  const all = lines.filter((line) => line.key === key)
  const last = all.findLastIndex(({ value }) => value === '')
  return { added: all.slice(last + 1), dropsUnits: last !== -1 }
}

/** Merges variables in systemd's order: its own environment, `Environment=`, then the files, etcd-deploy's first. */
export function givenVariables(added: AddedToService, env: string): GivenVariable[] {
  const lines = addedLines(added)
  const taken = new Set(listOf(lines, 'UnsetEnvironment').added.flatMap(({ value }) => value.split(/\s+/)))
  const given = new Map<string, GivenVariable>()
  for (const [name, value] of Object.entries(added.environment)) {
    const path = added.environmentLines.findLast(({ text }) => text.includes(`${name}=`))?.path
    given.set(name, { name, value, path, wins: false })
  }
  for (const { value: text, path } of listOf(lines, 'Environment').added)
    for (const [name, value] of variablesOf(text)) given.set(name, { name, value, path, wins: false })
  const files = listOf(lines, 'EnvironmentFile').added.map(({ value }) => value.replace(/^-/, ''))
  for (const { path, text } of added.environmentFiles.filter((file) => file.path !== env && isNamed(file.path, files)))
    for (const line of text.split('\n'))
      for (const [name, value] of variablesOf(line).slice(0, 1)) given.set(name, { name, value, path, wins: true })
  return [...given.values()].filter(({ name }) => isForEtcd(name) && !taken.has(name))
}

/** systemd expands patterns (`*.env`) and specifiers (`%n`) in these paths. */
function isNamed(path: string, files: readonly string[]): boolean {
  return files.some((file) => {
    // Matching many wildcards can take years. The host has listed this file, so it then counts as named.
    if (file.length + path.length > 1000 || file.split(/[*%]/).length > 4) return true
    const pattern = file.replaceAll(/%.|[\\^$.*+?()[\]{}|]/g, (found) =>
      found.startsWith('%') || found === '*' ? '.*' : found === '?' ? '.' : `\\${found}`,
    )
    return new RegExp(`^${pattern}$`).test(path)
  })
}

export function isForEtcd(name: string): boolean {
  return /^(ETCD_\w{0,200}|GOMAXPROCS)$/.test(name)
}

/**
 * The process without variables that only other sources set. A restart would not remove them, so they are no drift.
 * preflight/service.ts refuses harmful ones.
 */
export function withoutGiven(process: ObservedProcess, added: AddedToService, envText = ''): ObservedProcess {
  const own = envValues(envText)
  const given = new Set(givenVariables(added, '').map(({ name }) => name))
  if (given.size === 0) return process
  const environment = Object.entries(process.environment).filter(([name]) => name in own || !given.has(name))
  return { ...process, environment: Object.fromEntries(environment) }
}
