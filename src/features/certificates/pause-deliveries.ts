import { refusedError, usageError } from '#base/errors.ts'
import { storedSuggestion, suggest } from '#base/suggest.ts'
import { deliver, excusedMachines, type DeliveryOptions } from '#features/delivery/api.ts'
import type { Cluster } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'

/**
 * A CA rotation and `tls enable` pause until the clients have their new files. This class copies those files to the
 * clients' machines before the operation passes such a pause. A failed delivery keeps it paused, as the next stage
 * locks out every client that lacks its files. The user can excuse machines with `--allow-undelivered`.
 */
export class PauseDeliveries {
  readonly #options: DeliveryOptions
  readonly #excused: readonly string[]
  /** The machines whose delivery has failed, and that are not excused. */
  #holding: readonly string[] = []

  constructor(cluster: Cluster, options: DeliveryOptions) {
    const known = [...new Set(cluster.deliveries?.map(({ machine }) => machine.name))]
    this.#excused = excusedMachines(cluster, options)
    const unknown = this.#excused.find((name) => !known.includes(name))
    if (unknown !== undefined)
      throw usageError(
        `--allow-undelivered ${unknown}: no client certificate is delivered to this machine`,
        known.length === 0 ? 'leave out --allow-undelivered' : `the machines are: ${known.join(', ')}`,
      )
    this.#options = options
  }

  /** Delivers before `--continue` or `--no-pause` passes a pause. Returns false if the operation must stay paused. */
  async mayPass(session: Session): Promise<boolean> {
    // With `'nothing'`, a failed delivery does not throw.
    const { failed } = await deliver(session, this.#options, 'nothing')
    this.#holding = failed.filter((name) => !this.#excused.includes(name))
    return !this.isHeld
  }

  get isHeld(): boolean {
    return this.#holding.length > 0
  }

  /** Throws if the user wanted to pass a pause that still holds. `resume` is the command that passes it. */
  refuseIfHeld(operation: string, resume: string): void {
    if (!this.isHeld) return
    const names = this.#holding.join(', ')
    const all = [...this.#excused, ...this.#holding]
    const without = suggest`${storedSuggestion(resume)} --allow-undelivered ${all.join(',')}`
    throw refusedError({
      host: names,
      message: `${operation} stays paused: the delivery has failed, and the next stage would lock out the clients on ${names}`,
      tried: 'deliver the client certificates before the next stage',
      next: [
        `fix the error of the delivery, then: ${resume}`,
        `or continue although these clients may fail: ${without}`,
      ],
    })
  }
}
