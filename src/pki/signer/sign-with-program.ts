import { DeployError } from '#base/errors.ts'
import type { KeyPair } from '../ca.ts'
import { matchesKey, type Certificate } from '../certificate.ts'
import { refuseUnfitAnswer, type AnswerCheck } from './check-answer.ts'
import { requestLabel, makeRequest, type WantedLeaf } from './request.ts'
import { runSigner, type SignerProgram } from './run-program.ts'

/** Makes a key and its request, and returns them with the checked answer of the program. */
export async function signWithProgram(
  program: SignerProgram,
  wanted: WantedLeaf,
  check: Pick<AnswerCheck, 'requested' | 'ca' | 'tolerates' | 'isTaken'>,
): Promise<KeyPair & { request: string }> {
  const { name, kind, lagMs = 0 } = wanted
  const { key, request } = await makeRequest(check.requested)
  const returned = await runSigner(program, wanted, request)
  const certificate = returned.find((each) => matchesKey(each, key))
  if (certificate === undefined) throw ofAnotherKey(wanted, returned)
  refuseUnfitAnswer(certificate, { ...check, name, kind, now: new Date(Date.now() - lagMs) })
  return { certificate, key, request }
}

function ofAnotherKey(wanted: WantedLeaf, returned: readonly Certificate[]): DeployError {
  return new DeployError({
    code: 'signer-answer-unfit',
    message: `the signer returned no certificate for the key in the request for ${requestLabel(wanted)}`,
    answered: returned.map(({ subject }) => subject).join('\n'),
    next: 'let the signer sign {request}, instead of creating a key of its own: in Vault, use sign instead of issue',
  })
}
