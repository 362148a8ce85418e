import {
  backupTimers,
  caStages,
  certificates,
  configuration,
  definePlaybook,
  discardRollbackFiles,
  etcdctl,
  rollingRestart,
  start,
  type CaStage,
  type Playbook,
} from 'etcd-deploy'

const roll = [discardRollbackFiles, certificates, start, rollingRestart]
const leaves = [discardRollbackFiles, certificates, start]

const trustBoth: CaStage = {
  name: 'members trust the old and the new CA',
  target: 'trust both',
  steps: roll,
  pause: 'give every client the new bundle of CAs',
}
const newLeaves: CaStage = {
  name: 'certificates of the new CA',
  target: 'issue from the new',
  steps: leaves,
  pause: 'give every client a certificate of the new CA',
}
const trustNew: CaStage = { name: 'members trust only the new CA', target: 'trust the new', steps: roll }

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

const oldLeaves: CaStage = { name: 'certificates of the old CA', target: 'trust both', steps: leaves }
const trustOld: CaStage = { name: 'members trust only the old CA', target: 'trust the old', steps: roll }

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
 * Adds the steps that update how `etcdctl` and the backups on a host reach their member. Unlike the certificates of our
 * own CA, those of a signer may lack the name localhost.
 */
export function withLocalNames(playbook: Playbook): Playbook {
  const stages = playbook.stages.map((stage, index, all): typeof stage => ({
    ...stage,
    steps: [...stage.steps, etcdctl, backupTimers],
    // The last stage also needs the current `etcdctl` script, which a run interrupted after its last restart lacks.
    reached: (desired, observed) =>
      stage.reached(desired, observed) && (index < all.length - 1 || etcdctl.next(desired, observed).length === 0),
  }))
  return { ...playbook, stages }
}
