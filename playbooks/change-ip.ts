import {
  accounts,
  backupTimers,
  binaries,
  certificates,
  configuration,
  definePlaybook,
  directories,
  discardRollbackFiles,
  etcdctl,
  rememberFormed,
  start,
  type Playbook,
} from 'etcd-deploy'

import { backUpData } from '#features/addresses/back-up-data.ts'
import { redirectOldAddresses, removeRedirects } from '#features/addresses/redirect-addresses.ts'
import { addressStages, type AddressStage } from '#features/addresses/stages.ts'
import { restartAtNewPeerUrl, updatePeerUrls } from '#features/addresses/update-peer-urls.ts'

/** Installs accounts and binaries too, because a member's new host may have nothing but a copy of its data. */
const files = [accounts, directories, binaries, discardRollbackFiles, certificates]

const first: AddressStage = {
  name: 'certificates contain the old and the new addresses',
  target: 'certificates name both',
  steps: files,
}

const last: AddressStage = {
  name: 'certificates and settings contain only the new addresses',
  target: 'nothing names the old',
  steps: [discardRollbackFiles, certificates, etcdctl, configuration, rememberFormed, backupTimers],
}

const move: AddressStage = {
  name: 'members use their new addresses',
  target: 'at the new address',
  steps: [...files, updatePeerUrls, configuration, start, restartAtNewPeerUrl],
}

/** Changes the addresses of members, one at a time, while the others serve. */
export const changeIp = definePlaybook({ name: 'change-ip', stages: addressStages([first, move, last]) })

/** Pauses while members serve clients at both endpoints. `--continue` then runs `changeIp`, which closes the old ones. */
export const keepOldEndpoints = definePlaybook({
  name: 'change-ip',
  stages: addressStages([
    first,
    {
      ...move,
      name: 'members serve clients at the old and the new endpoints',
      pause: 'give every client the new endpoints',
    },
    last,
  ]),
})

/**
 * Changes the addresses after a loss of quorum. Members cannot agree on new peer URLs until they reach each other, so
 * firewall redirects make the old addresses work for a while.
 */
export function recoverAddresses({ copy }: { copy: string }): Playbook {
  return definePlaybook({
    name: 'change-ip',
    stages: addressStages([
      first,
      {
        name: 'members reach each other through redirects from their old addresses',
        target: 'find each other',
        steps: [...files, redirectOldAddresses, backUpData(copy), configuration, start],
      },
      {
        name: 'the member list contains the new addresses',
        target: 'known at the new address',
        steps: [updatePeerUrls],
      },
      { name: 'the redirects are removed', target: 'no translation', steps: [removeRedirects] },
      last,
    ]),
  })
}
