/** Operations that other code treats specially, by the name in their records. `src/session/operation/registry.ts` has the whole list. */
export const operationNames = {
  changeIp: 'change-ip',
  execRolling: 'exec --rolling',
  memberRemove: 'member remove',
  recover: 'recover',
  snapshotReplace: 'snapshot restore --replace',
  snapshotRestore: 'snapshot restore',
  rotateCa: 'rotate-certs --ca',
} as const

/** Whether the operation restores data into a new cluster. Only its own command can leave out a dead host. */
export function formsNewCluster(name: string): boolean {
  const { recover, snapshotReplace, snapshotRestore } = operationNames
  return name === recover || name === snapshotReplace || name === snapshotRestore
}
