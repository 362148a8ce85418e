import type { Cluster } from './model.ts'

/**
 * Returns how many seconds after the first host this one runs a job. The turns are spread evenly over the interval, so
 * that the newest result of any host is as recent as it can be.
 */
export function turnS({ nodes }: Pick<Cluster, 'nodes'>, host: string, everyS: number): number {
  return nodes.findIndex(({ name }) => name === host) * Math.floor(everyS / nodes.length)
}
