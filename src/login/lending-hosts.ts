import { Secret } from '#base/secret.ts'
import { loginProgram } from '#deployed/login/program.ts'
import type { Connection, Host, RunOptions, RunResult, Script } from '#host/host.ts'
import { loginIn } from '#observe/parse/login.ts'
import { lend, newLoanFolder } from './lend.ts'
import { declaredPassword, passwordOnHost, type PasswordSources } from './passwords.ts'

/**
 * Wraps connections so that scripts can log in to etcd even if the host does not store the right password of root:
 * before the first `up`, after a change of the password, or before `adopt --convert`. If a probe (a script that only
 * reads) reports a failed login, the host temporarily gets the passwords of the inventory and of the other hosts, and
 * the probe is repeated. A host that has the right password needs no extra round trip, and the user is not asked for
 * the password.
 */
export function passwordLender(sources: PasswordSources): (connection: Connection) => Connection {
  let known: Promise<Uint8Array[]> | undefined
  const passwords = (): Promise<Uint8Array[]> => (known ??= allPasswords(sources))
  return (connection) =>
    connection.kind === 'connected'
      ? { ...connection, host: lendingHost(connection.host, sources, passwords) }
      : connection
}

/**
 * Wraps one host. A loan is a temporary directory on it, with all known passwords and a program that tries them. Once
 * it exists, each script (`block`) gets its path in the shell variable `ed_loan`.
 */
function lendingHost(host: Host, { cluster, signal }: PasswordSources, passwords: () => Promise<Uint8Array[]>): Host {
  const folder = newLoanFolder()
  let lending: Promise<boolean> | undefined
  let isLent = false
  const withLoan = (blocks: readonly Script[]): readonly Script[] =>
    isLent ? blocks.map((block) => ({ ...block, text: `ed_loan=${folder}\n${block.text}` })) : blocks

  async function lendAll(): Promise<boolean> {
    const files = new Map((await passwords()).map((bytes, index) => [`${folder}/password.${index}`, bytes]))
    if (files.size === 0) return false
    const program = loginProgram(cluster, [...files.keys()])
    await lend(host, { folder, files, program }, { what: 'lend the password of root', signal })
    return (isLent = true)
  }

  /**
   * If a block reports a failed login, lends the passwords and repeats it. Only probes report this, so repeating is
   * safe.
   */
  async function retryWithLoan(blocks: readonly Script[], result: RunResult, options: RunOptions): Promise<RunResult> {
    // A block whose output says nothing about a login has not failed one.
    const index = result.blocks.findIndex(({ stdout }) => (loginIn(stdout)?.kind ?? 'accepted') !== 'accepted')
    const probe = blocks[index]
    if (probe === undefined || !(await (lending ??= lendAll()))) return result
    const { what, timeoutMs } = options
    const [again] = (await host.run(withLoan([probe]), { what, timeoutMs, signal: options.signal })).blocks
    return again === undefined ? result : { ...result, blocks: result.blocks.with(index, again) }
  }

  return {
    name: host.name,
    target: host.target,
    ...(host.hostKeys && { hostKeys: host.hostKeys }),
    ...(host.ended && { ended: host.ended }),
    ...(host.dialByShell && { dialByShell: host.dialByShell }),
    get cost() {
      return host.cost
    },
    stream: (words, options) => host.stream(words, options),
    dial: (address, port, until) => host.dial(address, port, until),
    close: () => host.close(),
    async run(blocks, options) {
      if (isLent) return host.run(withLoan(blocks), options)
      return retryWithLoan(blocks, await host.run(blocks, options), options)
    },
    // `lock` takes the host's lock and runs the scripts in the same command, so these may need the loan too.
    async lock(fence, blocks, options) {
      if (isLent) return host.lock(fence, withLoan(blocks), options)
      const lock = await host.lock(fence, blocks, options)
      if (lock.kind !== 'locked') return lock
      try {
        const result = await retryWithLoan(blocks, lock.result, options)
        return { kind: 'locked', result, lost: lock.lost, release: () => lock.release() }
      } catch (error) {
        await lock.release()
        throw error
      }
    },
  }
}

async function allPasswords(sources: PasswordSources): Promise<Uint8Array[]> {
  const onHosts = [...sources.connections.keys()].map((name) => passwordOnHost(sources, name))
  const passwordFiles = await Promise.all([declaredPassword(sources), ...onHosts])
  const all = passwordFiles.flatMap((file) => (file instanceof Secret ? [Buffer.from(file.reveal())] : []))
  return all.filter((bytes, index) => all.findIndex((other) => other.equals(bytes)) === index)
}
