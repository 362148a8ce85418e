import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from 'vitest'

import { shakeHands } from '../../../instruments/handshakes.ts'
import { hostOutput } from '../../../lab/lab.ts'
import { companyCa } from '../../../unit/pki/signer/company-ca.ts'
import { signByHand } from '../../signer/sign-by-hand.ts'
import { writeNextCa } from '../../support/import-next-ca.ts'
import { differing } from '../../support/served-certificates.ts'
import type { Controller } from '../controller.ts'
import { appClient, appFiles } from '../inventory.ts'
import { addressOf, ipOf, pathsOf, portsOf } from '../places.ts'
import { processes } from './every-day.ts'

export async function refuseWithoutTls(controller: Controller): Promise<void> {
  const calls: [string, ...string[]][] = [
    ['rotate-certs', '--yes'],
    ['rotate-certs', '--ca', '--yes'],
    ['tls isolate-peers', '--yes'],
  ]
  for (const [command, ...args] of calls) await controller.expectRefused(command, args, /tls enable/)
  await controller.expectRefused('certs revoke', ['node1', '--yes'], /no certificate|no CA/)
}

export async function enableTls(controller: Controller): Promise<void> {
  controller.edit({ tls: { mode: 'off', clients: appClient } })
  const mode = controller.cell.auth === 'users' ? 'server' : 'mutual'
  await controller.run('tls enable', ['--mode', mode, '--yes', '--no-pause', ...controller.downtime])
  expect(controller.inventory.tls?.mode).toBe(mode)
}

export async function renew(controller: Controller): Promise<void> {
  const { members, site } = controller
  await controller.run('certs issue', ['guest', '--out', 'issued'])
  await controller.run('certs export', ['guest', '--format', 'pem', '--out', 'exported'])
  const [issued, exported] = ['issued', 'exported'].map((to) =>
    readFileSync(join(site.folder, to, 'guest.crt'), 'utf8'),
  )
  expect(exported).toBe(issued)
  const codes = [controller.inventory.tls?.mode === 'server' ? 4 : 0]
  await controller.run('certs revoke', ['guest', '--yes', ...controller.downtime], { codes })
  const listed = await controller.run('certs list', ['--all'])
  expect(listed).toMatch(/guest .*revoked/)
  for (const host of members) expect(listed).toContain(host)
  await expectRenewal(controller, ['--yes'])
}

export async function replaceCa(controller: Controller): Promise<void> {
  const trusted = (): Promise<string> => hostOutput('node1', `cat ${appFiles}/ca.crt`)
  const before = await trusted()
  await expectRenewal(controller, ['--ca', '--yes', '--no-pause', ...controller.downtime])
  expect(await trusted()).not.toContain(before)
}

export async function importCaAndEnd(controller: Controller): Promise<void> {
  const { cert, key } = await writeNextCa(controller.site)
  await controller.run('certs import-ca', ['--ca-cert', cert, '--ca-key', key])
  await controller.run('down', ['--yes'])
  expect((await processes(controller)).join('')).toBe('')
  for (const host of controller.members)
    expect(await hostOutput(host, `ls -d ${pathsOf(controller.cell).data}/member*`)).toMatch(
      /^(\S+\/member\.\d{4}-\S+\n)+$/,
    )
}

export async function useSigner(controller: Controller): Promise<void> {
  const { folder } = controller.site
  const ca = companyCa()
  controller.edit({ tls: { ...controller.inventory.tls, signer: { ca: ca.issuing } } })
  await controller.run('certs request', ['--out', join(folder, 'requests')])
  signByHand(ca, folder)
  await controller.run('certs accept', [join(folder, 'answers')])
}

async function expectRenewal(controller: Controller, args: readonly string[]): Promise<void> {
  const before = await servedSerials(controller)
  await controller.run('rotate-certs', args)
  expect(differing(before, await servedSerials(controller))).toHaveLength(2 * controller.members.length)
}

/** Returns the serials of the certificates that the members present at both of their ports. */
async function servedSerials({ cell, members, inventory }: Controller): Promise<Record<string, string>> {
  const serials = members.flatMap((host) =>
    (['client', 'peer'] as const).map(async (use) => {
      const which = inventory.nodes[host]?.address === addressOf(cell, host) ? 'first' : 'second'
      const { serial } = await shakeHands(ipOf(cell, host, which), portsOf(cell)[use])
      return [`${host} ${use}`, serial] as const
    }),
  )
  return Object.fromEntries(await Promise.all(serials))
}
