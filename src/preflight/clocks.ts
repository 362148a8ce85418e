import { noteOn, type Problem } from '#engine/problem.ts'
import { roundedDurationText, offsetsOf, type Offset } from '#observe/clock-offsets.ts'
import type { ObservedState } from '#observe/state.ts'

/**
 * Warns about the clock that differs from most others. A host's offset from the controller's clock is known only as an
 * interval, from `least` to `most` milliseconds, so two clocks are taken to differ by the gap between their intervals.
 */
export function clockProblems(observed: ObservedState): Problem[] {
  const clocks = offsetsOf(observed)
  // For each clock (`one`), `others` are the clocks that disagree with it. The clock with the most of them counts as
  // wrong, and in a tie the one that is furthest behind.
  const [wrong] = clocks
    .map((one) => ({ one, others: clocks.filter((other) => distanceMs(one, other) > toleratedMs) }))
    .filter(({ others }) => others.length > 0)
    .toSorted((a, b) => b.others.length - a.others.length || a.one.most - b.one.most)
  if (wrong === undefined) return controllerProblems(clocks)
  const { one, others } = wrong
  const least = Math.min(...others.map((other) => distanceMs(one, other)))
  const isBehind = others.every((other) => other.least > one.most)
  const isAhead = others.every((other) => one.least > other.most)
  const direction = isBehind ? 'behind' : isAhead ? 'ahead of' : 'away from'
  return [
    noteOn(one.name, {
      code: 'clocks-differ',
      message: `its clock is at least ${roundedDurationText(least)} ${direction} that of ${others.map(({ name }) => name).join(', ')}`,
      tried: 'compare the clocks',
      next: 'synchronise the clocks (chrony, systemd-timesyncd); certificates and leases depend on them',
    }),
  ]
}

/**
 * Checks the controller if the hosts agree. A few minutes do no harm, as certificates are valid from five minutes
 * before they are issued.
 */
function controllerProblems(hosts: readonly Offset[]): Problem[] {
  const behind = Math.min(...hosts.map(({ least }) => least))
  const ahead = -Math.max(...hosts.map(({ most }) => most))
  if (hosts.length === 0 || Math.max(behind, ahead) < harmlessMs) return []
  const offsetText = behind > ahead ? `${roundedDurationText(behind)} behind` : `${roundedDurationText(ahead)} ahead of`
  const facts = {
    code: 'controller-clock-wrong',
    message: `the controller's clock is at least ${offsetText} the clocks of the hosts`,
    next: 'synchronise the clocks (chrony, systemd-timesyncd); certificates depend on them',
  }
  return [noteOn(undefined, facts)]
}

/** How far the controller's clock may be from those of the hosts. */
const harmlessMs = 5 * 60_000

/** How far the clocks of two hosts may be apart. */
const toleratedMs = 1000

/** Negative if the two clocks may agree. */
function distanceMs(one: Offset, other: Offset): number {
  return Math.max(one.least - other.most, other.least - one.most)
}
