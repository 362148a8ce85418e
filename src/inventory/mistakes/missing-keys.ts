import type { Inventory, JumpOptions } from '../define.ts'
import type { Partly } from '../partly.ts'
import { localPath } from '../paths/local-path.ts'
import type { Surroundings } from '../ssh.ts'
import type { InventoryProblem } from './describe.ts'

type Login = Partly<Pick<JumpOptions, 'key' | 'agent' | 'password'>>
type Controller = Pick<Surroundings, 'home' | 'folder' | 'exists'>

/** Reports missing SSH keys, unless the inventory sets an agent or a password. One existing key per list is enough. */
export function missingKeys({ ssh, nodes = {} }: Partly<Inventory>, at: Controller): InventoryProblem[] {
  const all = Object.entries(nodes)
  const isUsed = all.some(([, node]) => node?.ssh?.key === undefined)
  return [
    ...(isUsed ? missingAt(['ssh'], ssh ?? {}, at) : []),
    ...jumpsAt(['ssh'], ssh?.jump, at),
    ...all.flatMap(([name, node]) => {
      const { agent, password } = ssh ?? {}
      const path = ['nodes', name, 'ssh']
      const own: Login = { ...(agent === undefined ? {} : { agent }), ...(password && { password }), ...node?.ssh }
      return [...missingAt(path, own, at), ...jumpsAt(path, node?.ssh?.jump, at)]
    }),
  ]
}

function jumpsAt(path: string[], jumps: unknown, at: Controller): InventoryProblem[] {
  const several = Array.isArray(jumps)
  return [jumps].flat().flatMap((jump: unknown, index) => {
    const place = [...path, 'jump', ...(several ? [index] : [])]
    return typeof jump === 'object' && jump !== null ? missingAt(place, jump, at) : []
  })
}

function missingAt(
  path: InventoryProblem['path'],
  { key, agent, password }: Login,
  at: Controller,
): InventoryProblem[] {
  const hasAnotherWay = password !== undefined || (agent !== undefined && agent !== false)
  if (key === undefined || hasAnotherWay) return []
  const files = [key].flat().map((file) => localPath(file, at.home, at.folder))
  if (files.length === 0 || files.some((file) => at.exists(file))) return []
  return [
    {
      path: [...path, 'key'],
      reason: `there is no file ${files.join(', nor ')}`,
      next: 'set the path of your private key; or remove ssh.key, to try your agent, ~/.ssh/config and ~/.ssh/id_ed25519, id_ecdsa, id_rsa',
    },
  ]
}
