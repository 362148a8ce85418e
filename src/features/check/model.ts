/** The object that `etcd-deploy check --json` prints. `null` means not measured. */
export interface CheckJson {
  v: 1
  type: 'check'
  cluster: string
  /** The answer in one sentence. */
  verdict: string
  /** False if there are `problems`. */
  suits: boolean
  /** The largest of etcd's hardware classes that all hosts reach; `tests` is below the smallest. */
  hardwareClass: 'tests' | 'small' | 'medium' | 'large' | 'xlarge'
  hosts: HostCheck[]
  /** The settings that fit the longest round trip. */
  recommended: Timing | null
  load: LoadResult | null
  problems: Finding[]
  /** Findings that do not change the verdict. */
  warnings: Finding[]
}

export interface HostCheck {
  name: string
  cpus: number
  memoryBytes: number
  /** The file system of the data directory. */
  fileSystem: { type: string; mount: string; freeBytes: number }
  /** How far the clock is ahead of the controller's, give or take `errorMs`. */
  clock: { offsetMs: number; errorMs: number } | null
  disk: DiskCheck | null
  /** To the peer ports of the other nodes, by their names. */
  roundTripsMs: Record<string, number | null>
}

export interface DiskCheck {
  /** `member`: between two readings of the running member. `member since start`: it wrote too little between them. */
  source: 'throwaway etcd' | 'member' | 'member since start'
  fsyncs: number
  fsyncP99Ms: number | null
  commitP99Ms: number | null
  /** The number of fsyncs that fit into a second, one after the other. */
  sequentialIops: number | null
}

export interface Timing {
  heartbeatMs: number
  electionMs: number
}

export interface LoadResult {
  size: 's' | 'm' | 'l' | 'xl'
  passed: boolean
  /** The report of `etcdctl check perf`. */
  lines: string[]
}

export interface Finding {
  /** See docs/troubleshooting.md. Absent if the condition has no code of its own. */
  code?: string | undefined
  host: string | null
  message: string
  next: string[]
}
