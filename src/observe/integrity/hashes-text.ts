import type { ClusterStatus } from '../../features/status/model.ts'

export function hashesText({ members }: NonNullable<ClusterStatus['integrity']>): string {
  return members.map(({ name, hash, notSeen }) => `${name}: ${hash ?? notSeen}`).join('; ')
}
