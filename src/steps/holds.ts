import { hash } from 'node:crypto'

import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EtcdChange, HostsStep } from '#desired/state.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { holdsIn, holdsOfOthers, holdText, ownHold, type Hold } from '#observe/holds.ts'
import { reachedHosts, withFiles, withHost, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { changeEach, hostChange, type HostChange } from './host-change.ts'
import { runs } from './stop.ts'

export type { Hold }

/** Extends a step that stops members, so that it also holds them. A hold that is the same but for its time stays. */
export function withHold(stopStep: HostsStep, hold: Hold): HostsStep {
  return {
    ...stopStep,
    next: (desired, observed) => {
      const { cluster } = desired
      const path = layoutOf(cluster).hold
      const text = dropInText(path, hold)
      const after = ({ added }: ReachedHost): Partial<ReachedHost> => ({
        added: { ...added, dropIns: [...added.dropIns.filter((each) => each.path !== path), { path, text }] },
      })
      // One script holds and stops, so that a member is held only if its stop has passed the quorum check.
      const stops = stopStep.next(desired, observed).map((stop): EtcdChange => ({
        ...stop,
        what: 'hold and stop the member',
        script: {
          ...stop.script,
          text: holdMember + stop.script.text,
          args: [path, text, ...(stop.script.args ?? [])],
        },
        predict: (before) => withHost(stop.predict(before), stop.host, after),
      }))
      const others = changeEach(observed, (hostState) => {
        const present = ownHold(cluster, hostState)
        const isSame = present?.by === hold.by && present.reason === hold.reason
        if (runs(hostState) || isSame) return undefined
        const script = { text: holdMember, args: [path, text] }
        return { what: 'hold the member', why: 'requested by this command', script, timeoutMs: 60_000, after }
      })
      return [...stops, ...others]
    },
  }
}

/** Ends the holds on all hosts that the run sees. */
export const endHolds: HostsStep = {
  name: 'end of holds',
  next: ({ cluster }, observed) => changeEach(observed, (hostState) => endHold(cluster, hostState)),
}

export function endHold(cluster: Cluster, hostState: ReachedHost): HostChange | undefined {
  const hold = ownHold(cluster, hostState)
  if (hold === undefined) return undefined
  const path = layoutOf(cluster).hold
  return {
    what: 'end the hold',
    why: `it was ${holdText(hold)}`,
    script: { text: endHoldScript, args: [path] },
    timeoutMs: 60_000,
    after: ({ added }) => ({ added: { ...added, dropIns: added.dropIns.filter((each) => each.path !== path) } }),
  }
}

/** Gives each member's host a copy of the holds of the others, which is read while a held host is switched off. */
export function copyHolds(cluster: Cluster, observed: ObservedState): EtcdChange[] {
  const holds = [...holdsIn(cluster, observed)]
  const path = layoutOf(cluster).holdsOfOthers
  const isNode = (host: NodeName): boolean => cluster.nodes.some(({ name }) => name === host)
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const text = copyText(holds.filter(([name]) => name !== host))
    if (hostState.formed === undefined || !isNode(host) || text === copyText(holdsOfOthers(cluster, hostState)))
      return []
    const owned = { type: 'file', mode: 0o644, owner: 'root', group: 'root', modifiedS: 0 } as const
    const file = { ...owned, size: text.length, sha256: hash('sha256', text), text }
    return hostChange(host, {
      what: 'record which members are held',
      why: holds.length === 0 ? 'none is held any more' : `held: ${holds.map(([name]) => name).join(', ')}`,
      script: text === '' ? { text: 'rm -f -- "$1"', args: [path] } : { text: writeCopy, args: [path, text] },
      timeoutMs: 60_000,
      after: (before) => ({ files: withFiles(before, [[path, text === '' ? undefined : file]]) }),
    })
  })
}

/**
 * A failed condition is no error, so a client with `Wants=` or `Requires=` still starts. The condition is the file
 * itself, so that its removal counts without a reload. JSON keeps the reason in one line, whose end is no backslash.
 */
function dropInText(path: string, hold: Hold): string {
  return `# etcd-deploy keeps this member stopped, until its command start --on names it.
# ${asciiJson(hold)}
[Unit]
ConditionPathExists=!${path}
`
}

function copyText(holds: Iterable<readonly [NodeName, Hold]>): string {
  const entries = [...holds].map(([node, { by, since, reason }]) => ({ node, by, since, reason }))
  return entries.length === 0 ? '' : asciiJson(entries)
}

/** The probe reads only what any locale takes for text, and cuts `user@` out of what looks like a URL. */
function asciiJson(value: unknown): string {
  const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  return JSON.stringify(value).replaceAll(/[^ -~]|(?<=:\/)\//g, escaped)
}

const holdMember = shellFile(import.meta.url, './hold-member.sh')
const endHoldScript = shellFile(import.meta.url, './end-hold.sh')
const writeCopy = shellFile(import.meta.url, './record-holds.sh')
