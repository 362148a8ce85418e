import { noteOn, type Problem } from '#engine/problem.ts'
import { durationText, offsetsOf, type Offset } from '#observe/clock-offsets.ts'
import type { ObservedState } from '#observe/state.ts'

/**
 * Each clock was read within an interval, so two clocks certainly differ by the distance of their intervals. The
 * warning is about the clock that differs from most others.
 */
export function clockProblems(observed: ObservedState): Problem[] {
  const clocks = offsetsOf(observed)
  const [wrong] = clocks
    .map((one) => ({ one, others: clocks.filter((other) => distanceMs(one, other) > toleratedMs) }))
    .filter(({ others }) => others.length > 0)
    .toSorted((a, b) => b.others.length - a.others.length || a.one.most - b.one.most)
  if (wrong === undefined) return controllerProblems(clocks)
  const { one, others } = wrong
  const least = Math.min(...others.map((other) => distanceMs(one, other)))
  const isBehind = others.every((other) => other.least > one.most)
  const isAhead = others.every((other) => one.least > other.most)
  const way = isBehind ? 'behind' : isAhead ? 'ahead of' : 'away from'
  return [
    noteOn(one.name, {
      code: 'clocks-differ',
      message: `its clock is at least ${durationText(least)} ${way} that of ${others.map(({ name }) => name).join(', ')}`,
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
  const [behind, ahead] = [Math.min(...hosts.map(({ least }) => least)), -Math.max(...hosts.map(({ most }) => most))]
  if (hosts.length === 0 || Math.max(behind, ahead) < harmlessMs) return []
  const way = behind > ahead ? `${durationText(behind)} behind` : `${durationText(ahead)} ahead of`
  const facts = {
    code: 'controller-clock-wrong',
    message: `the controller's clock is at least ${way} the clocks of the hosts`,
    next: 'synchronise the clocks (chrony, systemd-timesyncd); certificates depend on them',
  }
  return [noteOn(undefined, facts)]
}

const harmlessMs = 5 * 60_000

const toleratedMs = 1000

/** Negative if the two clocks may agree. */
function distanceMs(one: Offset, other: Offset): number {
  return Math.max(one.least - other.most, other.least - one.most)
}
