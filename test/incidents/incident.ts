import type { ClusterOptions } from '../integration/support/new-cluster.ts'
import type { Scene } from './scene.ts'

/** A cause that is provoked on three members, of which node1 leads. */
export interface Incident {
  /** All right findings, each as its code and its hosts. */
  expected: string[]
  /** Asks for a new cluster with these options. Other incidents share one. */
  cluster?: ClusterOptions
  /** Runs before the period that `diagnose` reads. */
  prepare?(scene: Scene): Promise<unknown>
  provoke?(scene: Scene): Promise<unknown>
  /** The cause ends before `diagnose` begins. */
  hasEnded?: true
  /** No client is connected. */
  isIdle?: true
}
