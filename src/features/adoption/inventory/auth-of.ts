import { DeployError, usageError } from '#base/errors.ts'
import { secretIn, type Raw } from '#editing/answers.ts'
import { besideInventory, standIn } from '#editing/binaries-option.ts'
import { authOptionsOf } from '#features/auth/api.ts'
import type { SecretOption } from '#inventory/define.ts'
import type { RevealSecret } from '#inventory/model.ts'
import { examineInventory } from '#inventory/resolve.ts'
import type { ClusterSurvey } from '../survey/survey.ts'

/** Converts `--root-password` to the key `auth` of the inventory `file`. Throws if the password cannot be read. */
export async function readRootOption(
  text: string | undefined,
  file: string,
  reveal: RevealSecret,
): Promise<Raw | undefined> {
  if (text === undefined) return undefined
  const named = secretIn(text)
  // The text may be the password itself, so the error does not repeat it.
  if (named === undefined) throw usageError('--root-password names the source of the password', syntaxHint)
  const password: SecretOption =
    typeof named === 'object' && 'file' in named ? { file: besideInventory(named.file, file) } : named
  const auth = { root: { password } }
  // Check the source with the inventory's own validation, inside a placeholder inventory.
  const examined = examineInventory({ ...standIn, auth }, { file, connects: false })
  if (examined.kind === 'wrong') throw usageError(`--root-password: ${examined.problems[0]?.reason}`, syntaxHint)
  const source = examined.cluster.auth?.root?.password
  // Read the password now, only to fail early.
  if (source !== undefined) await reveal(source)
  return auth
}

const syntaxHint = 'use prompt, env:NAME or file:PATH'

/** Adds the users and roles that etcd has, so that `up` changes none of them, nor their passwords. */
export function withAuth(
  raw: Raw,
  { isAuthOn, users }: Pick<ClusterSurvey, 'isAuthOn' | 'users'>,
  root: Raw | undefined,
): Raw {
  if (!isAuthOn || (root === undefined && users === undefined)) return raw
  const authOptions = users && authOptionsOf(users)
  const listed = Object.entries({ roles: authOptions?.roles, users: authOptions?.users }).filter(
    ([, all = {}]) => Object.keys(all).length > 0,
  )
  return { ...raw, auth: { ...root, ...Object.fromEntries(listed) } }
}

/** What the inventory lacks of etcd's authentication. */
export function authNotes(
  { isAuthOn, users }: Pick<ClusterSurvey, 'isAuthOn' | 'users'>,
  root: Raw | undefined,
): string[] {
  if (!isAuthOn) return root === undefined ? [] : ["etcd's authentication is off, so --root-password was not used"]
  if (users === undefined) return ['the users and roles of etcd were not read, so the inventory has none']
  return authOptionsOf(users).unwritable.map(
    (what) => `the inventory cannot express ${what}; etcd keeps it until you let up delete it`,
  )
}

/** An inventory with a wrong password would be of no use. */
export function refuseWrongPassword({ members }: ClusterSurvey): void {
  const rejecting = members.find(({ login }) => login?.kind === 'wrong')
  if (rejecting === undefined) return
  throw new DeployError({
    code: 'root-password-wrong',
    host: rejecting.address,
    message: 'etcd rejects the password of its user root',
    tried: 'read a key through the member',
    answered: rejecting.trouble,
    next: 'correct the password that --root-password names, then run the same command again',
  })
}
