import type { Cluster } from '#inventory/model.ts'

/** The name of the units that `maintain --install` writes. */
export function maintainTimerName(cluster: string): string {
  return `etcd-deploy-maintain-${cluster.replaceAll(/[^\w.-]/g, '_')}`
}

/** The files of that timer if root has installed it. A member's host has them if it is a controller too. */
export function maintainTimerFiles({ name }: Pick<Cluster, 'name'>): Record<'timer' | 'service' | 'secrets', string> {
  const unit = maintainTimerName(name)
  return {
    timer: `/etc/systemd/system/${unit}.timer`,
    service: `/etc/systemd/system/${unit}.service`,
    secrets: `/etc/etcd-deploy/${unit}.env`,
  }
}
