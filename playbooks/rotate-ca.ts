import {
  backupTimers,
  certificates,
  configuration,
  definePlaybook,
  discardRollbackFiles,
  etcdctl,
  rollingRestart,
  start,
  type Playbook,
} from 'etcd-deploy'

import { caStages, type CaStage } from '#features/certificates/rotate/ca-stages.ts'

const installAndRestart = [discardRollbackFiles, certificates, start, rollingRestart]
const installOnly = [discardRollbackFiles, certificates, start]

const trustBoth: CaStage = {
  name: 'members trust the old and the new CA',
  target: 'trust both',
  steps: installAndRestart,
  pause: 'give every client the new bundle of CAs',
}
const newLeaves: CaStage = {
  name: 'certificates of the new CA',
  target: 'issue from the new',
  steps: installOnly,
  pause: 'give every client a certificate of the new CA',
}
const trustNew: CaStage = { name: 'members trust only the new CA', target: 'trust the new', steps: installAndRestart }

/** Replaces the CA without downtime. etcd reads trusted CAs only when it starts, but certificates at each handshake. */
export const rotateCa = definePlaybook({
  name: 'rotate-certs --ca',
  stages: caStages([trustBoth, newLeaves, trustNew]),
})

const newAtOnce: CaStage = {
  name: 'certificates of a new CA in place of the expired one',
  target: 'issue from the new',
  steps: [discardRollbackFiles, certificates, configuration, start, rollingRestart],
  pause: 'give every client the new bundle of CAs and a certificate of the new CA',
}

/** Replaces an expired CA. New connections fail already, so all members get new certificates and restart together. */
export const replaceExpiredCa = definePlaybook({
  name: 'rotate-certs --ca',
  stages: caStages([newAtOnce, trustNew]),
})

const oldLeaves: CaStage = { name: 'certificates of the old CA', target: 'trust both', steps: installOnly }
const trustOld: CaStage = { name: 'members trust only the old CA', target: 'trust the old', steps: installAndRestart }

/**
 * Rolls a rotation back, which is possible as long as the members trust the old CA. `handedOut` means that clients may
 * already have certificates of the new CA.
 */
export function abortCa({ handedOut }: { handedOut: boolean }) {
  const pause = 'give every client a certificate of the old CA again'
  return definePlaybook({
    name: 'rotate-certs --ca',
    stages: caStages([handedOut ? { ...oldLeaves, pause } : oldLeaves, trustOld]),
  })
}

/**
 * Adds the steps that update how `etcdctl` and the backups on a host reach their member. These normally use localhost,
 * a name that certificates from an external signer may lack.
 */
export function withLocalNames(playbook: Playbook): Playbook {
  const stages = playbook.stages.map((stage, index, all): typeof stage => ({
    ...stage,
    steps: [...stage.steps, etcdctl, backupTimers],
    // A run that was interrupted after its last restart has not updated the `etcdctl` script. So the last stage counts
    // as reached only with the current script.
    reached: (desired, observed) =>
      stage.reached(desired, observed) && (index < all.length - 1 || etcdctl.next(desired, observed).length === 0),
  }))
  return { ...playbook, stages }
}
