import * as z from 'zod'

import { plainWord } from '#base/plain-word.ts'
import { parseJson } from '#observe/parse/values.ts'
import type { EventKind, LogEvent } from '../recording.ts'

/** The IDs from systemd's catalog stay the same, unlike the texts. */
export const systemMessages: ReadonlyMap<string, EventKind> = new Map([
  ['7d4958e842da4a758f6c1cdc7b36dcc5', 'job-begin'], // starting
  ['39f53479d3a045ac8e11786248231fbf', 'job-begin'], // started
  ['7ad2d189f7e94e70a38c781354912448', 'job-end'], // succeeded
  ['d9b373ed55a64feb8242e02dbe79a49c', 'job-end'], // failed
  ['ae8f7b866b0347b9af31fe1c80b127c0', 'job-end'], // consumed resources
  ['a596d6fe7bfa4994828e72309e95d61e', 'suppressed'],
])

const kernelMessages: readonly (readonly [EventKind, RegExp])[] = [
  ['oom-kill', /Killed process \d+ \(([^)]+)\)/],
  ['disk-error', /I\/O error, dev (\w+)/],
  ['link-down', /Link is Down/],
]

const text = z.string().optional()
const entrySchema = z.object({
  __REALTIME_TIMESTAMP: z.string(),
  _TRANSPORT: text,
  MESSAGE: z.string(),
  MESSAGE_ID: text,
  UNIT: text,
  CPU_USAGE_NSEC: text,
})

/** Parses a JSON entry of the journal from systemd, cron or the kernel. `memberUnit` is etcd's systemd unit. */
export function eventsInEntry(line: string, memberUnit: string): LogEvent[] {
  const entry = parseJson(entrySchema, line)
  if (entry === undefined) return []
  const { MESSAGE: message, UNIT: unit = '', MESSAGE_ID: id, CPU_USAGE_NSEC: cpuNs } = entry
  const base = { atMs: Math.round(Number(entry['__REALTIME_TIMESTAMP']) / 1000), count: 1 }
  if (entry['_TRANSPORT'] === 'kernel')
    return kernelMessages.flatMap(([kind, pattern]) => {
      const match = pattern.exec(message)
      return match === null ? [] : [{ ...base, kind, name: match[1] && plainWord(match[1]) }]
    })
  if (id === undefined) return message.includes(') CMD (') ? [{ ...base, kind: 'job-begin', name: 'cron' }] : []
  const kind = systemMessages.get(id)
  if (kind === 'suppressed') return message.endsWith(memberUnit) ? [{ ...base, kind }] : []
  if (unit === 'sysinit.target' && kind === 'job-begin') return [{ ...base, kind: 'boot' }]
  // The units that SSH logins start are no jobs. A oneshot job logs "started" only when it has finished.
  const isJob = unit.endsWith('.service') && unit !== memberUnit && !/^(?:user|sshd?)[@-]/.test(unit)
  if (kind === undefined || !isJob) return []
  const cpuMs = cpuNs === undefined ? undefined : Math.round(Number(cpuNs) / 1e6)
  return [{ ...base, kind: message.startsWith('Finished ') ? 'job-end' : kind, name: unitWord(unit), cpuMs }]
}

/** Removes the instance from the name of a template unit, because the instance may be any private text. */
export function unitWord(unit: string): string {
  return plainWord(unit.replace(/@.*\./, '@.'))
}
