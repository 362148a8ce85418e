import type { Inventory, SshOptions } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'
import { machineEntries } from './deliveries.ts'

type Login = Partly<Omit<SshOptions, 'concurrency'>>

/**
 * Rejects `password` and `passphrase` with the OpenSSH transport. The user must answer the prompts of `ssh` in person,
 * because a host writes those prompts and could ask for any secret.
 */
export function transportProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const { ssh = {}, nodes = {} } = inventory
  const all = [
    ...Object.entries(nodes).map(([name, node]) => ({ path: ['nodes', name, 'ssh'], login: node?.ssh ?? {} })),
    ...machineEntries(inventory).filter(({ name }) => !Object.hasOwn(nodes, name)),
  ]
  const withOpenssh = all.filter(({ login }) => (login.transport ?? ssh.transport) === 'openssh')
  return [
    ...(withOpenssh.length > 0 ? secretsOf(['ssh'], ssh) : []),
    ...withOpenssh.flatMap(({ path, login }) => secretsOf(path, login)),
  ]
}

function secretsOf(path: InventoryProblem['path'], login: Login): InventoryProblem[] {
  const several = Array.isArray(login.jump)
  return [
    ...secretsAt(path, login),
    ...[login.jump].flat().flatMap((jump: unknown, index) => {
      const isRecord = typeof jump === 'object' && jump !== null
      return isRecord ? secretsAt([...path, 'jump', ...(several ? [index] : [])], jump) : []
    }),
  ]
}

function secretsAt(path: InventoryProblem['path'], login: Pick<Login, 'password' | 'passphrase'>): InventoryProblem[] {
  return (['password', 'passphrase'] as const)
    .filter((key) => login[key] !== undefined)
    .map((key) => ({
      path: [...path, key],
      reason: `cannot be used with the installed ssh (ssh.transport: openssh)`,
      next: adviceByKey[key],
    }))
}

const adviceByKey = {
  password: 'log in with a key, best from an agent; without ssh.password, ssh asks you for the password of each host',
  passphrase: 'add the key to an agent (ssh-add); without ssh.passphrase, ssh asks you for it',
}
