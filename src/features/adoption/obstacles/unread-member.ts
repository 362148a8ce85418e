import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { namesFor } from '../inventory/inventory-of.ts'
import type { ClusterSurvey, SurveyedMember } from '../survey/survey.ts'
import type { Obstacle } from './obstacles.ts'

/** `adopt` has written the inventory when the user reads its advice, and never overwrites one. */
export const adoptAgain = 'delete the new inventory, and run adopt again'

/** Explains a member whose process was not found. A failure of the controller's access is no sign of a dead member. */
export function unreadMember(member: SurveyedMember, { members }: ClusterSurvey): Obstacle {
  const { entry, error, address, isAbsent } = member
  const node = namesFor(members)[members.indexOf(member)] ?? entry.id
  const { code = '', next = [] } = error instanceof DeployError ? error : {}
  const because = (what: string, steps: readonly string[]): Obstacle => ({
    member: entry.name || entry.id,
    message: `${what}: ${error?.message ?? 'no address'}`,
    next: steps.join('; '),
  })
  // Several members may have the same name.
  const elsewhere = `if SSH uses another address than ${address}: ${adoptAgain} with --nodes ${node === entry.name ? node : entry.id}=ADDRESS`
  const dead = `only if the member is permanently lost: ${suggest`member remove ${node}`}`
  if (isAbsent === true)
    return because(`it was not found on ${address}`, [`if it is stopped: start it, ${adoptAgain}`, elsewhere, dead])
  if (error === undefined || code === 'ssh-name-unknown') return because('its host is not known', [elsewhere])
  if (code === 'ssh-unreachable') return because('its host does not answer', [elsewhere, dead])
  return because('its host could not be read', [...next, `after that, ${adoptAgain}`, elsewhere])
}
