import { readCrl } from '#pki/revocation/read-crl.ts'
import { certificatesIn, isTrusted } from './model/certificates.ts'
import { textOf } from './model/files.ts'
import type { Machine, World } from './model/world.ts'

/** Returns the harm if a removal or a replacement has succeeded, but a member accepts the admin key of the node's dead host. */
export function acceptsFormerKey(args: readonly string[], { machines, controller }: World): string | undefined {
  const [, node] = /^member (?:remove|replace) (node\d)(?! --abort)/.exec(args.join(' ')) ?? []
  if (!machines.some((machine) => machine.isDead && machine.node === node)) return undefined
  // A dead machine has no files in the model, so take the certificates of `pki/` that no other machine has.
  const living = machines.filter(({ isDead }) => !isDead)
  const inUse = living.map((machine) => textOf(machine, '/etc/etcd-admin/admin.crt'))
  const former = [...controller].flatMap(([path, { text }]) =>
    decodeURIComponent(path).endsWith(`/admin@${node}.crt`) && !inUse.includes(text) ? text : [],
  )
  const member = living.find((machine) => former.some((pem) => accepts(machine, pem)))
  return member && `leaves the admin key of the former ${node} valid on ${member.node}`
}

function accepts(machine: Machine, pem: string): boolean {
  // A member that another tool has set up has no list of ours. The conversion revokes the keys at its end.
  const list = textOf(machine, '/etc/etcd/tls/client.crl')
  if (list === '' || machine.process === undefined || !isTrusted(pem, machine.process.clientCas)) return false
  const { revoked } = readCrl(Buffer.from(list, 'latin1'))
  const serial = BigInt(`0x${certificatesIn(pem)[0]?.x509.serialNumber}`)
  return revoked.every((each) => BigInt(`0x${each.serial}`) !== serial)
}
