/** Whether the cluster must still be bootstrapped, or exists already and must never be bootstrapped again. */
export type BootstrapState =
  | { kind: 'bootstrap'; token: string }
  | { kind: 'formed'; token: string; clusterId: string | undefined }

/** What identifies a cluster that was bootstrapped. */
export interface ClusterIdAndToken {
  clusterId: string
  token: string
}
