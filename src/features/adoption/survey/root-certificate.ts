import { adminName, certificateFiles, leafRequests } from '../../../desired/certificate-requests.ts'
import { issueTimes } from '../../../desired/issue-times.ts'
import { hostOf } from '../../../engine/observe.ts'
import { DeployError } from '../../../base/errors.ts'
import { runScript } from '../../../engine/run-script.ts'
import { layoutOf } from '../../../etcd/layout.ts'
import type { NodeName } from '../../../inventory/model.ts'
import type { FoundEtcd } from '../../../observe/found/etcd.ts'
import { logsInByCertificate } from '../../../observe/found/admission.ts'
import { reachedHosts, type ObservedState } from '../../../observe/state.ts'
import type { Session } from '../../../session/session.ts'
import { foundCa, importCertificates } from '../conversion/import-certificates.ts'
import { lacksLogin } from '../../../observe/login.ts'

/** With etcd's authentication on, a member answers only its users. It knows a client certificate's user by the common name. */
export function asksForUser(observed: ObservedState): boolean {
  return reachedHosts(observed).some(([, on]) => on.found !== undefined && lacksLogin(on))
}

/**
 * Issues a certificate for the user root with the key of the members' CA, and installs it beside our settings on each host. There the next
 * search finds it. Returns false if the user refuses, or if no key was found. `check` runs before the question, and throws to refuse.
 */
export async function installRootCertificate(
  session: Session,
  etcds: ReadonlyMap<NodeName, FoundEtcd>,
  observed: ObservedState,
  check: () => Promise<void>,
): Promise<boolean> {
  const { cluster, connections, signal, ask } = session
  const key = foundCa(etcds)?.at
  const clusterId = reachedHosts(observed).flatMap(([, on]) => on.etcd?.clusterId ?? [])[0]
  if (key === undefined || clusterId === undefined || ![...etcds.values()].every(logsInByCertificate)) return false
  await check()
  const question = `etcd's authentication is on. Issue a certificate for its user root, with the key of the CA in ${key.key} on ${key.name}?`
  if (!(await ask.confirm(question, '--yes'))) return false
  const known = await session.state.openPkiToSign()
  if (known === undefined) await importCertificates(session, etcds, { clusterId, given: undefined })
  const store = known ?? (await session.state.openPkiToSign())
  if (store === undefined) return false
  if (store.leaf(adminName, 'client') === undefined) {
    const requests = leafRequests(cluster, new Map(reachedHosts(observed))).filter(({ name }) => name === adminName)
    const times = issueTimes(observed, Date.now(), cluster.tls.leafDays)
    await store.issue(requests.map((request) => ({ ...request, ...times })))
  }
  // The state directory shows that the files beside it are ours.
  const { adminDir, stateDir } = layoutOf(cluster)
  await Promise.all(
    cluster.nodes.map(async (node) => {
      const files = certificateFiles(cluster, node, store, [])
        .flatMap((group) => group.files)
        .filter(({ path }) => path.startsWith(`${adminDir}/`))
        // The groups of our accounts do not exist yet. The conversion sets them.
        .map((file) => ({ ...file, mode: 0o600, owner: 'root', group: 'root' }))
      const options = { what: 'install the certificate of root', signal, timeoutMs: 30_000 }
      const script = {
        text: '(umask 022; mkdir -p "$2"); mkdir -p -m 700 "$1"; install_files',
        args: [adminDir, stateDir],
        files,
      }
      const { code, stderr } = await runScript(hostOf(connections, node.name), script, options)
      if (code !== 0)
        throw new DeployError({ host: node.name, message: 'the certificate could not be installed', answered: stderr })
    }),
  )
  return true
}
