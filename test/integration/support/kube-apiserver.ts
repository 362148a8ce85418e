import { generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'

import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { fromConda, hasConda } from './conda.ts'

export const canGetApiserver: boolean = hasConda

const version = '1.34.3'
const helmVersion = '4.2.0'
const ca = '/var/run/kubernetes/apiserver.crt'

/** Starts kube-apiserver on a lab host, as the unit kube-apiserver. `flags`: the output of `endpoints --for kube-apiserver`, and others. */
export async function startApiserver(host: NodeName, flags: string): Promise<void> {
  const { address } = labHost(host)
  await install(host, 'kube-apiserver')
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const script = `cat >/run/sa.key; echo test,test,1,system:masters >/run/tokens
    systemd-run --unit kube-apiserver -p TimeoutStopSec=10 kube-apiserver ${flags.replaceAll('\n', ' ')} \\
      --advertise-address ${address} --token-auth-file /run/tokens --service-account-issuer lab \\
      --service-account-key-file /run/sa.key --service-account-signing-key-file /run/sa.key`
  await hostOutput(host, script, privateKey.export({ type: 'pkcs8', format: 'pem' }))
}

/** Starts kube-controller-manager beside a kube-apiserver that is ready. */
export async function startControllers(host: NodeName): Promise<void> {
  await install(host, 'kube-controller-manager')
  // The long lease keeps a busy machine from ending the program.
  const script = `cat >/run/kubeconfig
    systemd-run --unit kube-controller-manager kube-controller-manager --kubeconfig /run/kubeconfig \\
      --leader-elect-lease-duration 150s --leader-elect-renew-deadline 120s \\
      --secure-port 0 --service-account-private-key-file /run/sa.key --root-ca-file ${ca}`
  await hostOutput(host, script, kubeconfigOf(host, { 'certificate-authority': ca }))
}

/** Installs kubectl beside a kube-apiserver, and an administrator's kubeconfig where kubeadm puts it. */
export async function installKubectl(host: NodeName): Promise<void> {
  await install(host, 'kubectl', 'kubernetes-client')
  const kubeconfig = kubeconfigOf(host, { 'certificate-authority': ca })
  await hostOutput(host, 'mkdir -p /etc/kubernetes; cat >/etc/kubernetes/admin.conf', kubeconfig)
}

/** Runs Helm on this machine. `folder` gets its kubeconfig and its caches. */
export async function helm(host: NodeName, folder: string, ...args: string[]): Promise<string> {
  const program = await fromConda('kubernetes-helm', helmVersion, 'helm')
  const kubeconfig = join(folder, 'kubeconfig')
  writeFileSync(kubeconfig, kubeconfigOf(host, { 'insecure-skip-tls-verify': true }), { mode: 0o600 })
  return mustRun(program, ['--kubeconfig', kubeconfig, ...args], { env: { HOME: folder }, timeoutMs: 180_000 })
}

function kubeconfigOf(host: NodeName, trust: object): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'lab', cluster: { server: `https://${labHost(host).address}:6443`, ...trust } }],
    users: [{ name: 'lab', user: { token: 'test' } }],
    contexts: [{ name: 'lab', context: { cluster: 'lab', user: 'lab' } }],
    'current-context': 'lab',
  })
}

async function install(host: NodeName, name: string, condaPackage = 'kubernetes-server'): Promise<void> {
  const program = await fromConda(condaPackage, version, name)
  await mustRun('docker', ['cp', program, `${labHost(host).container}:/usr/local/bin/`])
}

/** Calls its API as an administrator. The status is 0 if it does not answer, as during its start. */
export function askApiserver(
  host: NodeName,
  method: 'GET' | 'POST' | 'PUT' | 'DELETE',
  path: string,
  body?: object,
): Promise<{ status: number; text: string }> {
  const headers = { authorization: 'Bearer test', 'content-type': 'application/json' }
  const options = { method, headers, rejectUnauthorized: false, signal: AbortSignal.timeout(30_000) }
  return new Promise((resolve) => {
    const fail = (error: Error): void => resolve({ status: 0, text: error.message })
    request(`https://${labHost(host).address}:6443${path}`, options, (answer) => {
      text(answer).then((responseText) => resolve({ status: answer.statusCode ?? 0, text: responseText }), fail)
    })
      .on('error', fail)
      .end(body && JSON.stringify(body))
  })
}
