import type { Cluster } from './model.ts'

/** Returns how many seconds after the first host this one runs a job, so that not all read a member at once. */
export function turnS({ nodes }: Pick<Cluster, 'nodes'>, host: string, everyS: number): number {
  return nodes.findIndex(({ name }) => name === host) * Math.min(600, Math.floor(everyS / nodes.length))
}
