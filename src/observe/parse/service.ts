import { variablesOf } from '#deployed/service/unit-lines.ts'
import { isForEtcd } from '../foreign/service-environment.ts'
import type { AddedToService, ObservedProcess, ObservedText, ObservedUnit, UnloadedState } from '../state.ts'
import { readNextStart } from './next-start.ts'

/** Parses the output of `systemctl show` for the member's service. */
export function readUnit(lines: string[]): ObservedUnit {
  const values = pairs(lines)
  return {
    loaded: values['LoadState'] === 'loaded',
    ...(values['LoadState'] === 'masked' ? { isMasked: true } : {}),
    fragment: values['FragmentPath'] ?? '',
    active: values['ActiveState'] ?? 'inactive',
    sub: values['SubState'] ?? 'dead',
    result: values['Result'] ?? '',
    enabled: values['UnitFileState'] === 'enabled',
    restarts: Number(values['NRestarts'] ?? 0) || 0,
    needsReload: values['NeedDaemonReload'] === 'yes',
  }
}

/** Returns the units that systemd reports as missing or masked. All others count as present. */
export function readUnloaded(lines: string[]): ReadonlyMap<string, UnloadedState> {
  return new Map(
    lines.flatMap((line): [string, UnloadedState][] => {
      const [name = '', state] = line.split(' LoadState=')
      return state === 'not-found' || state === 'masked' ? [[name, state]] : []
    }),
  )
}

export function readMainPid(unit: string[]): string | undefined {
  return pairs(unit)['MainPID']
}

/** The clock ticks of /proc. The value is the same on every architecture that etcd runs on. */
const ticksPerSecond = 100

/**
 * Parses the `KEY=VALUE` lines that the host's script prints from /proc about the member's process. `startedAt` is in
 * ticks since the boot, and `deleted` says whether a data file that it has open was deleted.
 */
export function readProcess(lines: (section: string) => string[]): ObservedProcess {
  const values = pairs(lines('process'))
  const nextStart = readNextStart(lines('next-start'))
  const isDeleted = values['deleted'] === 'yes' || nextStart.lostFiles.some((name) => name.endsWith(' (deleted)'))
  const startedS = Number(values['startedAt']) / ticksPerSecond
  return {
    executable: values['exe'] ?? '',
    upS: Number(values['uptime']) - startedS,
    environment: pairs(lines('environment')),
    nextStart,
    ...(isDeleted ? { dataIsDeleted: true as const } : {}),
  }
}

/**
 * Parses what others have added to the member's service: drop-ins, environment files, and the variables that systemd
 * itself (the `manager`) gives to every service. `lines` returns one section of the script's output.
 */
export function readAdded(lines: (section: string) => string[]): AddedToService {
  return {
    dropIns: readTexts(lines('drop-ins')),
    environmentFiles: readTexts(lines('environment-files')),
    environment: Object.fromEntries(variablesOf(lines('manager').join(' ')).filter(([name]) => isForEtcd(name))),
    environmentLines: lines('manager-files').map((line) => {
      const end = line.indexOf(':')
      return { path: line.slice(0, end), text: line.slice(end + 1) }
    }),
  }
}

/** `file PATH`, then the lines of this file, each after a `|`. */
function readTexts(lines: string[]): ObservedText[] {
  const texts: ObservedText[] = []
  for (const line of lines) {
    if (line.startsWith('file ')) texts.push({ path: line.slice('file '.length), text: '' })
    const last = texts.at(-1)
    if (last !== undefined && line.startsWith('|')) last.text += `${line.slice(1)}\n`
  }
  return texts
}

function pairs(lines: string[]): Record<string, string> {
  return Object.fromEntries(
    lines.map((line) => {
      const at = line.indexOf('=')
      return [line.slice(0, at), line.slice(at + 1)]
    }),
  )
}
