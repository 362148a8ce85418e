import { checkVersion } from '#etcd/releases/versions.ts'
import { checkSettings } from '#etcd/settings/settings.ts'
import { allowedByAll, allowedNameFlags } from './allowed-names.ts'
import type { Inventory } from './define.ts'
import type { InventoryProblem } from './mistakes/describe.ts'
import { subjectProblem } from './names.ts'
import { sanProblem } from './network/address.ts'
import type { Partly } from './partly.ts'

type Values = Readonly<Record<string, string>>
type PartialInventory = Partly<Inventory>

/** A setting that does not fit the certificates, although etcd accepts it. */
interface Misfit {
  key: string
  reason: string
  next: string
}

/**
 * Finds settings with which members would reject the certificates that etcd-deploy issues: their peers', or that of
 * etcdctl on the hosts. etcd starts with such settings, but the member never becomes healthy.
 */
export function certificateFitProblems(inventory: PartialInventory): InventoryProblem[] {
  const checked = checkVersion(inventory.version)
  if ('message' in checked || inventory.tls?.mode === 'off') return []
  const nodes = Object.entries(inventory.nodes ?? {}).map(([name, node]) => {
    const { values } = checkSettings({ ...inventory.settings, ...node?.settings }, checked.version)
    return { name, node, settings: values }
  })
  const keyedProblems = nodes.flatMap(({ name, node, settings }) => {
    const misfits = [...allowedNameMisfits(settings, nodes), ...cipherSuiteMisfits(settings, inventory)]
    return misfits.map(({ key, reason, next }): [string, InventoryProblem] => {
      const isNodeSetting = Object.hasOwn(node?.settings ?? {}, key)
      const path = isNodeSetting ? ['nodes', name, 'settings', key] : ['settings', key]
      return [path.join('\n'), { path, reason, next }]
    })
  })
  // A common setting is reported once.
  return [...new Map(keyedProblems.toReversed()).values()].toReversed()
}

/**
 * etcd-deploy puts an allowed name into the certificates, so there must be a name that all members admit and that a
 * certificate can contain.
 */
function allowedNameMisfits(values: Values, all: readonly { settings: Values }[]): Misfit[] {
  return allowedNameFlags.flatMap((key) => {
    if (values[key] === undefined) return []
    const [name] = allowedByAll(all, key) ?? []
    if (name === undefined)
      return [{ key, reason: 'no name is allowed by all members', next: 'set the same names for all members' }]
    const reason = key === 'peer-cert-allowed-cn' ? subjectProblem(64)(name) : sanProblem(name)
    return reason === undefined ? [] : [{ key, reason, next: 'begin with a name that a certificate can contain' }]
  })
}

function cipherSuiteMisfits(values: Values, { tls }: PartialInventory): Misfit[] {
  const key = 'cipher-suites'
  const suites = items(values[key])
  if (suites.length === 0 || values['tls-min-version'] === 'TLS1.3') return []
  const kind = tls?.key?.startsWith('rsa') === true ? 'RSA' : 'ECDSA'
  const needed = `TLS_ECDHE_${kind}_WITH_AES_128_GCM_SHA256`
  const next = `add ${needed}, or leave cipher-suites out`
  // TLS 1.3 has its own suites, which do not depend on the key.
  if (values['tls-max-version'] === 'TLS1.2' && !suites.some((suite) => suite.includes(`_${kind}_`)))
    return [{ key, reason: `no connection would work, because the certificates have ${kind} keys`, next }]
  // Go refuses to serve HTTP/2 without one of these suites.
  if (suites.some((suite) => /^TLS_ECDHE_(RSA|ECDSA)_WITH_AES_128_GCM_SHA256$/.test(suite))) return []
  return [{ key, reason: 'etcd would serve no clients, because HTTP/2 needs a suite with AES_128_GCM_SHA256', next }]
}

function items(list: string | undefined): string[] {
  return list === undefined ? [] : list.split(',')
}
