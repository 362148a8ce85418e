import type { UnmanagedEtcd } from '#found/etcd.ts'

/**
 * Recognises the installing tool by file names that only that tool uses. Directory names prove nothing, as many guides
 * use the same ones.
 */
export function installerOf({
  starter,
  settings,
  certificates,
  pod = '',
}: UnmanagedEtcd): 'kubeadm' | 'kubespray' | 'etcdadm' | undefined {
  const server = settings['cert-file'] ?? ''
  const has = (name: string): boolean => certificates.some(({ path }) => path.endsWith(`/${name}`))
  if (starter.kind === 'manifest' && (pod.includes('kubeadm') || has('etcd/healthcheck-client.crt'))) return 'kubeadm'
  if (server.startsWith('/etc/ssl/etcd/ssl/member-')) return 'kubespray'
  return server.endsWith('/server.crt') && has('etcdctl-etcd-client.crt') ? 'etcdadm' : undefined
}
