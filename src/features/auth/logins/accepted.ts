import type { Secret } from '#base/secret.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import type { CurrentAuth } from '../users/read.ts'

/** Each login and each new password keeps a core of the member busy with bcrypt, and clients wait behind each change. */
export const authCallsAtOnce = 2

/** Whether the user has this password in `currentAuth`. A run tests that only once for each revision of the users. */
export async function hasPassword(
  kv: KvClient,
  { clusterId, revision }: CurrentAuth,
  user: string,
  password: Secret,
): Promise<boolean> {
  if (revision === undefined) return kv.acceptsLogin(user, password)
  const ofPassword = answers.getOrInsertComputed(password, () => new Map())
  const question = `${clusterId} ${revision} ${user}`
  const answer = ofPassword.get(question) ?? (await kv.acceptsLogin(user, password))
  ofPassword.set(question, answer)
  return answer
}

const answers = new WeakMap<Secret, Map<string, boolean>>()
