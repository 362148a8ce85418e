import { connect } from 'node:net'
import { join } from 'node:path'

import { engineNeeds } from '../lab/engine.ts'
import { labNumber } from '../lab/hosts.ts'
import { labHost, labUp, nodes } from '../lab/lab.ts'
import { LabError, mustRun } from '../lab/process.ts'
import { prepareReleases, type Releases } from '../lab/releases/prepare.ts'
import { defaultSuite, type Suite } from '../lab/suites.ts'

/** Tests wait much, so two labs run side by side, unless LAB names one. More would make a small machine miss deadlines. */
export const labs = process.env['LAB'] ? [labNumber] : [1, 2]

/** Starts all hosts of the labs and prepares the etcd releases, or returns why this machine cannot run them. */
export async function bringUpLab(say: (line: string) => void): Promise<Releases | { why: string }> {
  const why = await missing(say)
  if (why !== undefined) return { why }
  // Building releases needs the processor, while starting hosts waits for packages, so both run at once.
  const [releases] = await Promise.all([prepareReleases(say), labUp({ hosts: nodes.length, suite: defaultSuite, say })])
  // An earlier test may have left a node cut off.
  if (!(await answers(labHost('bastion').address)))
    return { why: "this machine has no route to the containers' addresses" }
  await startLabs(defaultSuite)
  return releases
}

/** Gives all labs hosts of this release of Debian. One lab follows the other, as the first builds the base image. */
export async function startLabs(suite: Suite): Promise<void> {
  for (const lab of labs) await labCommand(lab, ['up', '--hosts', String(nodes.length), '--suite', suite])
}

/** A process belongs to one lab, so commands for the others run in a process of their own. */
export async function labCommand(lab: number, args: readonly string[]): Promise<void> {
  await mustRun(process.execPath, [join(import.meta.dirname, '../lab/main.ts'), ...args], { env: { LAB: String(lab) } })
}

async function missing(say: (line: string) => void): Promise<string | undefined> {
  try {
    const needs = await engineNeeds()
    if (needs !== undefined) say(`no Docker engine answers: will ${needs}; npm run lab -- down --engine stops it`)
    return undefined
  } catch (error) {
    if (error instanceof LabError) return error.message
    throw error
  }
}

/** Docker Desktop runs containers in a virtual machine, whose published ports are reachable, but not its addresses. */
function answers(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: address, port: 22, timeout: 5000 })
    const end = (answer: boolean) => {
      socket.destroy()
      resolve(answer)
    }
    socket.once('connect', () => end(true))
    socket.once('timeout', () => end(false))
    socket.once('error', () => end(false))
  })
}
