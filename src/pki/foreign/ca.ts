import type { KeyObject } from 'node:crypto'

import { usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { KeyPair } from '../ca.ts'
import { matchesKey, type Certificate } from '../certificate.ts'
import { wrongPurpose } from '../checks/verify-leaf.ts'
import { keyPem, signingAlgorithm } from '../keys.ts'

/** Returns the CA of another tool, or throws if it cannot sign now. `chainProblems` checks if etcd accepts it. */
export function foreignCa(certificates: readonly Certificate[], keyObject: KeyObject, now: Date): KeyPair {
  const key = keyPem(keyObject)
  const certificate = certificates.find((each) => matchesKey(each, key))
  if (certificate === undefined) {
    const [first] = certificates
    throw usageError(
      first === undefined
        ? 'there is no certificate'
        : `the private key does not belong to the certificate "${first.subject}"`,
    )
  }
  const reason = problem(certificate, now)
  if (reason === undefined) {
    // Throws if the type of the key is not supported.
    signingAlgorithm(keyObject)
    return { certificate, key }
  }
  throw usageError(`"${certificate.subject}" ${reason.is}`, reason.next)
}

interface CaProblem {
  is: string
  next?: string
}

function problem(certificate: Certificate, now: Date): CaProblem | undefined {
  const { notBefore, notAfter, key } = certificate
  const purpose = wrongPurpose(certificate, ['serverAuth', 'clientAuth'])
  if (purpose !== undefined) return { is: purpose }
  if (notAfter <= now) {
    const next = `let ${suggest`up`} create a CA, or ${suggest`rotate-certs --ca`} if the cluster is running`
    return { is: `expired on ${notAfter.toISOString()}`, next }
  }
  if (notBefore > now) return { is: `is not valid before ${notBefore.toISOString()}: check the clock` }
  if (Number(/^rsa-(\d+)$/.exec(key)?.[1]) < 2048) return { is: `has a weak key: ${key}, wanted rsa-2048 or more` }
  return undefined
}
