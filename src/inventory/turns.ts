import type { Cluster } from './model.ts'

/** The hosts take turns at a job, so that they do not all read a member at once. Returns the seconds by which one follows the first. */
export function turnS({ nodes }: Pick<Cluster, 'nodes'>, host: string, everyS: number): number {
  return nodes.findIndex(({ name }) => name === host) * Math.min(600, Math.floor(everyS / nodes.length))
}
