import { afterAll, describe } from 'vitest'

import { labReset } from '../../lab/lab.ts'
import { cases } from '../support/tier.ts'
import { testJourney, type Hosts, type Journey } from './journey.ts'

export interface Adoption extends Journey {
  /**
   * One is enough for what a kind has on each host. With two, a converted member must reach a found one. With three, clients write
   * meanwhile. `test:release` takes three for some kinds, and also returns a member.
   */
  members: 1 | 2 | 3
}

/** A conversion mostly waits for the time limits of rejected clients, so single members are converted beside the larger clusters. */
export function testAdoptions(adoptions: readonly Adoption[]): void {
  const all = cases(adoptions, adoptions.flatMap(forRelease))
  const singles = all.filter(({ members }) => members === 1)

  describe('several members', { concurrent: true }, () => {
    for (const each of all.filter((one) => !singles.includes(one))) testJourney(each, each.members === 2 ? two : three)
  })

  if (singles.length === 0) return
  describe('one member', { concurrent: true }, () => {
    afterAll(() => labReset(['node4']))
    for (const each of singles) testJourney(each, ['node4'])
  })
}

const two: Hosts = ['node1', 'node2']
const three: Hosts = [...two, 'node3']

/** The members of these kinds depend on each other, or on a tool that wrote the files of all. */
const inRelease = ['guide-auth', 'guide-http', 'guide-lost-ca-key', 'etcdadm', 'kubeadm', 'kubespray']

function forRelease(adoption: Adoption): Adoption[] {
  return inRelease.includes(adoption.kind) ? [{ ...adoption, isReverted: true, members: 3 }] : []
}
