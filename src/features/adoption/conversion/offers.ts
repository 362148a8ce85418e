import { DeployError, exitCode } from '#base/errors.ts'
import { clientRequest } from '#desired/client-certificate.ts'
import { bytesContent } from '#desired/file.ts'
import { issueTimes } from '#desired/issue-times.ts'
import { runScript } from '#engine/run-script.ts'
import type { Script } from '#host/host.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { countText } from '#ui/units.ts'

/**
 * Offers to put the apt packages of the previous etcd on hold after a conversion, because purging them deletes data.
 * Returns true if they are now on hold on all connected hosts.
 */
export async function holdPackages(session: Session, packages: readonly string[]): Promise<boolean> {
  const question = `Put the package ${packages.join(', ')} on hold, so that apt does not remove it by mistake?`
  if (packages.length === 0 || !(await agrees(session, question))) return false
  const script = { text: 'apt-mark hold "$@" >&2', args: packages, changes: true }
  return (await runEverywhere(session, script, 'put packages on hold')).every(({ code }) => code === 0)
}

/**
 * kubeadm renews the client certificate of kube-apiserver only for an etcd of its own. Issues a new one and installs it
 * on the hosts that have it. kube-apiserver reads it at its next connection.
 */
export async function renewApiserverClient(
  session: Session,
  store: PkiStore,
  observed: ObservedState,
): Promise<boolean> {
  const { cluster } = session
  const question = `Renew the client certificate of kube-apiserver for ${countText(cluster.tls.leafDays, 'day')}? kubeadm no longer does it.`
  if (!store.canIssue || !(await agrees(session, question))) return false
  // `before` would be an earlier certificate whose subject and names are kept.
  const times = { before: undefined, ...issueTimes(observed, Date.now(), cluster.tls.leafDays) }
  const request = clientRequest(cluster, apiserverClient, { cn: 'kube-apiserver-etcd-client' }, times)
  const [leaf] = await store.issue([request])
  if (leaf === undefined) return false
  const file = (ending: string, text: string, mode: number) => ({
    path: `/etc/kubernetes/pki/${apiserverClient}.${ending}`,
    mode,
    owner: 'root',
    group: 'root',
    content: bytesContent(Buffer.from(text)),
  })
  const files = [file('crt', leaf.certificate.pem, 0o644), file('key', leaf.key.reveal(), 0o600)]
  // A host without this file has no kube-apiserver that needs it.
  const script = { text: 'if [ -e "$1" ]; then install_files; fi', args: [files[0]?.path ?? ''], files }
  return (await runEverywhere(session, script, 'install the certificate of kube-apiserver')).every(
    ({ code }) => code === 0,
  )
}

const apiserverClient = 'apiserver-etcd-client'

/** Without a terminal, the answer is no, because the conversion itself has succeeded. */
async function agrees({ ask }: Session, question: string): Promise<boolean> {
  return ask.confirm(question, '--yes').catch((error: unknown) => {
    if (error instanceof DeployError && error.exitCode === exitCode.refused) return false
    throw error
  })
}

async function runEverywhere(
  { connections, signal }: Session,
  script: Script,
  what: string,
): Promise<{ code: number }[]> {
  const hosts = [...connections.values()].flatMap((each) => (each.kind === 'connected' ? [each.host] : []))
  return Promise.all(
    hosts.map(async (host) => {
      const { code } = await runScript(host, script, { what, signal, timeoutMs: 60_000 })
      return { code }
    }),
  )
}
