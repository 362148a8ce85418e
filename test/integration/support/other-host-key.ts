import { hostOutput, type NodeName } from '../../lab/lab.ts'

const findKey = `key=$(sshd -T | sed -n 's/^hostkey //p' | grep ed25519)`
const coverKey = `${findKey}; ssh-keygen -qt ed25519 -N '' -f /run/other-key &&
  mount --bind /run/other-key $key && mount --bind /run/other-key.pub $key.pub`

/** During `work`, the host looks like another machine at the same address. */
export async function withOtherHostKey<T>(host: NodeName, work: () => Promise<T>): Promise<T> {
  await hostOutput(host, coverKey)
  try {
    return await work()
  } finally {
    await hostOutput(host, `${findKey}; umount $key $key.pub; rm /run/other-key*`)
  }
}
