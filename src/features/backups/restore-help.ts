/** Ends the help of `backup` and `snapshot`, where people look first after a loss. */
export const restoreHelp = `
A snapshot is a file that you have saved. A backup is a snapshot that a host has
saved by itself. These commands restore from either:
  keys restore      some keys or a namespace, while the cluster keeps running
  snapshot restore  all data, from a file, a backup, or a time in the journal
  recover           a cluster without quorum, from the newest data that is left
After the loss of all hosts and controllers:
  state restore     pki/, the inventory and all data, from off-site copies`
