import type { SizeName } from './sizes.ts'

export const formats = ['text', 'json'] as const
export type Format = (typeof formats)[number]

/** The work of etcd's own tools, of which the baselines are made. `start` and `defrag` are for one member. */
export type ToolWork =
  | 'start'
  | 'status'
  | 'members'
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
  memoryMiB: number
  byTools?: ByTools
}

export interface SizeResult {
  samples: Sample[]
  toolSeconds: Partial<Record<ToolWork, number>>
}

export interface CommandsReport {
  date: string
  /** The hash of etcd-deploy's source. */
  program: string
  seed: number
  sizes: Partial<Record<SizeName, SizeResult>>
}
