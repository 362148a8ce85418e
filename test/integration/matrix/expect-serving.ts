import { expect } from 'vitest'

import { socketAddressText } from '#base/place-text.ts'
import { quote } from '#base/quote.ts'
import type { Inventory } from '#inventory/define.ts'
import { hostOutput } from '../../lab/lab.ts'
import type { Controller } from './controller.ts'
import { secrets } from './home.ts'
import { appFiles } from './inventory.ts'
import { pathsOf, portsOf } from './places.ts'

export const keptKey = '/app/kept'

/** Returns the URLs that the members must have according to the inventory. */
export function urlsOf({ cell, inventory }: Controller, use: 'client' | 'peer'): string[] {
  const scheme = inventory.tls?.mode === 'off' ? 'http' : 'https'
  return Object.values(inventory.nodes).map(
    ({ address = '' }) => `${scheme}://${socketAddressText({ address, port: portsOf(cell)[use] })}`,
  )
}

/** Expects that each member gives the data to the client `app`, and that its role applies if `authentication` is on. */
export async function expectServing(controller: Controller, authentication: boolean): Promise<void> {
  const urls = urlsOf(controller, 'client')
  const login = loginOf(controller.inventory, authentication)
  const etcdctl = `${pathsOf(controller.cell).bin}/etcdctl --dial-timeout 15s --command-timeout 15s ${login}`
  const script = `for url in ${urls.map((url) => quote(url)).join(' ')}; do
      ${etcdctl} --endpoints "$url" get ${keptKey} --print-value-only
    done
    ${etcdctl} --endpoints "$url" get /other 2>&1 | grep -o 'permission denied' | uniq`
  // Only etcd 3.3 needs this variable, and newer releases warn of it.
  const api = controller.cell.etcd === '3.3' ? 'export ETCDCTL_API=3' : ''
  const answers = await hostOutput('node1', `exec 2>&1\n${api}\n${script}`)
  expect(answers).toBe('yes\n'.repeat(urls.length) + (authentication ? 'permission denied\n' : ''))
}

function loginOf({ tls, auth }: Inventory, authentication: boolean): string {
  return [
    tls?.mode === 'off' ? '' : `--cacert ${appFiles}/ca.crt --cert ${appFiles}/app.crt --key ${appFiles}/app.key`,
    authentication && auth?.root !== undefined ? `--user app:${secrets.APP_PASSWORD}` : '',
  ].join(' ')
}
