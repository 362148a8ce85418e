import type { Cause } from '../cause.ts'
import { connections } from './clients/connections.ts'
import { hugeReads } from './clients/huge-reads.ts'
import { largeDelete } from './clients/large-delete.ts'
import { loginStorm } from './clients/logins.ts'
import { readFlood } from './clients/read-flood.ts'
import { requestsRefused } from './clients/refused.ts'
import { clientRejected } from './clients/rejected.ts'
import { watchers } from './clients/watchers.ts'
import { writeFlood } from './clients/write-flood.ts'
import { alarm } from './data/alarm.ts'
import { compactionPause } from './data/compaction-pause.ts'
import { compactionStopped } from './data/compaction-stopped.ts'
import { defragmentation } from './data/defragmentation.ts'
import { freePages } from './data/free-pages.ts'
import { keyLeak } from './data/key-leak.ts'
import { leaseExpiry } from './data/lease-expiry.ts'
import { leasesRenewed } from './data/leases-renewed.ts'
import { diskFull } from './disk/full.ts'
import { diskNeighbour } from './disk/neighbour.ts'
import { diskSlow } from './disk/slow.ts'
import { diskStall } from './disk/stall.ts'
import { clocksDiffer } from './host/clocks.ts'
import { cpuStarved } from './host/cpu.ts'
import { memberCrashed } from './host/crashed.ts'
import { memberDown } from './host/down.ts'
import { fileLimit } from './host/file-limit.ts'
import { memoryPressure } from './host/memory.ts'
import { outOfMemory } from './host/out-of-memory.ts'
import { hostPaused } from './host/paused.ts'
import { memberStopped } from './host/stopped.ts'
import { followerBehind } from './network/follower-behind.ts'
import { packetLoss } from './network/loss.ts'
import { otherCluster } from './network/other-cluster.ts'
import { networkPartition } from './network/partition.ts'
import { peerPortBlocked } from './network/peer-port-blocked.ts'
import { peerRejected } from './network/peer-rejected.ts'
import { portBlocked } from './network/port-blocked.ts'
import { networkSlow } from './network/slow.ts'
import { noCause, unexplainedWarning } from './none.ts'

/** Of two causes that can explain each other, or that have done the same harm, the earlier one wins. */
export const causes: readonly Cause[] = [
  diskFull,
  fileLimit,
  outOfMemory,
  memberCrashed,
  memberDown,
  memberStopped,
  defragmentation,
  memoryPressure,
  loginStorm,
  hugeReads,
  cpuStarved,
  diskNeighbour,
  diskSlow,
  writeFlood,
  otherCluster,
  peerRejected,
  peerPortBlocked,
  packetLoss,
  hostPaused,
  diskStall,
  networkPartition,
  followerBehind,
  networkSlow,
  readFlood,
  compactionPause,
  leaseExpiry,
  largeDelete,
  watchers,
  connections,
  leasesRenewed,
  compactionStopped,
  keyLeak,
  freePages,
  clocksDiffer,
  alarm,
  clientRejected,
  portBlocked,
  requestsRefused,
  noCause,
  unexplainedWarning,
]
