import { startRecorder, type Clients, type Recorder, type Report } from '../instruments/recorder.ts'
import { followClients } from '../integration/support/follow-clients.ts'
import type { FaultCluster } from './fault-cluster.ts'
import type { Begun, Operation } from './operation.ts'

/** The load is low, because it only has to detect lost writes and gaps. */
const load = { writers: 2, rate: 0.1 }

/** The clients that write and read during a trial. */
export class Load {
  readonly #cluster: FaultCluster
  #recorder: Recorder | undefined
  #stopFollowing: (() => Promise<void>) | undefined

  constructor(cluster: FaultCluster) {
    this.#cluster = cluster
  }

  /** Prepares the operation and starts the clients. */
  async begin(operation: Operation): Promise<Begun> {
    // While the cluster is stopped, the recorder could not start, as it waits for its first write.
    if (operation.clients === 'stopped') await this.#start(() => this.#cluster.clients())
    const begun = await operation.begin(this.#cluster)
    const clientsNow = begun.clients ?? ((): Promise<Clients> => this.#cluster.clients())
    if (operation.clients === 'served') await this.#start(clientsNow)
    if (this.#recorder !== undefined && begun.follow) this.#stopFollowing = followClients(this.#recorder, clientsNow)
    return begun
  }

  /** Must be called when the cluster is healthy again. Returns undefined if the operation has no clients. */
  async stop(): Promise<Report | undefined> {
    await this.#stopFollowing?.()
    // From now on the clients also use a member that was down for a while.
    this.#recorder?.use(await this.#cluster.clients())
    return this.#recorder?.stop()
  }

  /** Stops the clients after a failure. After `stop` it does nothing. */
  async end(): Promise<void> {
    await this.#stopFollowing?.()
    this.#recorder?.abandon()
  }

  async #start(clientsNow: () => Promise<Clients>): Promise<void> {
    this.#recorder = await startRecorder({ ...load, ...(await clientsNow()) })
  }
}
