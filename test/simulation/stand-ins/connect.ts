import type { connectAll as real } from '#host/connect.ts'
import { connectTo } from '../hosts.ts'
import { currentScene } from '../run-command.ts'

export const connectAll: typeof real = async (targets, options) => {
  const scene = currentScene()
  await scene.turn()
  return connectTo(scene, targets, options)
}
