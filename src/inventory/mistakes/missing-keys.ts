import type { Inventory, JumpOptions } from '../define.ts'
import type { Partly } from '../partly.ts'
import { localPath } from '../paths/local-path.ts'
import type { Surroundings } from '../ssh.ts'
import type { InventoryProblem } from './describe.ts'

type Login = Partly<Pick<JumpOptions, 'key' | 'agent' | 'password'>>
type Controller = Pick<Surroundings, 'home' | 'folder' | 'exists'>

/**
 * Reports private SSH keys that the inventory names, but whose files do not exist. Of a list, one existing file is
 * enough. A login that also has an agent or a password needs none.
 */
export function missingKeys({ ssh, nodes = {} }: Partly<Inventory>, controller: Controller): InventoryProblem[] {
  const all = Object.entries(nodes)
  // The common `ssh.key` matters only if some node has no key of its own.
  const isUsed = all.some(([, node]) => node?.ssh?.key === undefined)
  return [
    ...(isUsed ? missingAt(['ssh'], ssh ?? {}, controller) : []),
    ...jumpsAt(['ssh'], ssh?.jump, controller),
    ...all.flatMap(([name, node]) => {
      const { agent, password } = ssh ?? {}
      const path = ['nodes', name, 'ssh']
      const nodeLogin: Login = {
        ...(agent === undefined ? {} : { agent }),
        ...(password && { password }),
        ...node?.ssh,
      }
      return [...missingAt(path, nodeLogin, controller), ...jumpsAt(path, node?.ssh?.jump, controller)]
    }),
  ]
}

function jumpsAt(path: string[], jumps: unknown, controller: Controller): InventoryProblem[] {
  const several = Array.isArray(jumps)
  return [jumps].flat().flatMap((jump: unknown, index) => {
    const jumpPath = [...path, 'jump', ...(several ? [index] : [])]
    return typeof jump === 'object' && jump !== null ? missingAt(jumpPath, jump, controller) : []
  })
}

function missingAt(
  path: InventoryProblem['path'],
  { key, agent, password }: Login,
  controller: Controller,
): InventoryProblem[] {
  const hasOtherMethod = password !== undefined || (agent !== undefined && agent !== false)
  if (key === undefined || hasOtherMethod) return []
  const files = [key].flat().map((file) => localPath(file, controller.home, controller.folder))
  if (files.length === 0 || files.some((file) => controller.exists(file))) return []
  return [
    {
      path: [...path, 'key'],
      reason: `there is no file ${files.join(', nor ')}`,
      next: 'set the path of your private key; or remove ssh.key, to try your agent, ~/.ssh/config and ~/.ssh/id_ed25519, id_ecdsa, id_rsa',
    },
  ]
}
