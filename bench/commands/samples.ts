import type { SizeName } from './sizes.ts'

export const formats = ['text', 'json'] as const
export type Format = (typeof formats)[number]

/** The work of etcd's own tools, of which the baselines are made. `start` and `defrag` are for one member. */
export type ToolWork =
  | 'start'
  | 'hashkv'
  | 'defrag'
  | 'save'
  | 'inspect'
  | 'restore'
  | 'get'
  | 'read'
  | 'write'
  | 'addUsers'
  | 'deleteUsers'

/** How often the tools would need each work for the job of a command. */
export type ByTools = Partial<Record<ToolWork, number>>

export interface Sample {
  name: string
  format: Format
  seconds: number
  /** On the controller. */
  cpuSeconds: number
  memoryMiB: number
  byTools?: ByTools
}

/** The life of one cluster. Lives of different runs can stand side by side, as each has its own baselines. */
export interface Life {
  size: SizeName
  /** The format of the commands that change something. */
  format: Format
  seed: number
  date: string
  /** The hash of etcd-deploy's source. */
  program: string
  samples: Sample[]
  toolSeconds: Partial<Record<ToolWork, number>>
  /** The rows whose command has failed. */
  failed: string[]
}

/** Replaces the earlier lives that were measured again. */
export function mergeLives(earlier: readonly Life[], later: readonly Life[]): Life[] {
  return [...new Map([...earlier, ...later].map((life) => [`${life.size} ${life.format}`, life])).values()]
}
