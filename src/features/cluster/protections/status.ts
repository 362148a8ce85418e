import { isOn, protectionsIn, withProtections } from '#etcd/settings/protections.ts'
import type { Cluster } from '#inventory/model.ts'
import type { StatusSection } from '#session/status-section.ts'

/**
 * Lists in `status` the protections that the inventory turns off. That is the user's choice, so the exit code stays 0.
 */
export const turnedOffSection: StatusSection<{ turnedOff?: string[] }> = {
  evaluate({ cluster }) {
    const turnedOff = turnedOffIn(cluster)
    return { json: turnedOff.length === 0 ? {} : { turnedOff } }
  },
  needsAttention: () => false,
  lines: () => [],
  summary: ({ turnedOff }) => turnedOff && `turned off in the inventory: ${turnedOff.join(', ')}`,
}

function turnedOffIn({ tls, version, nodes, backup }: Cluster): string[] {
  const ofTls = { mutual: [], server: ['client certificates'], off: ['TLS'] }[tls.mode]
  const desired = nodes.map(({ settings }) => withProtections(settings, version))
  const ofEtcd = protectionsIn(version).filter((protection) => !desired.every((each) => isOn(protection, each)))
  const ofBackups = backup !== undefined && backup.testS === undefined ? ['tests of backups'] : []
  return [...ofTls, ...ofEtcd.map(({ title }) => title), ...ofBackups]
}
