import type { Node } from './model.ts'

export const allowedNameFlags = [
  'peer-cert-allowed-cn',
  'peer-cert-allowed-hostname',
  'client-cert-allowed-hostname',
] as const

/** The names that every member admits. Returns undefined if no member has the setting. */
export function allowedByAll(
  nodes: readonly Pick<Node, 'settings'>[],
  flag: (typeof allowedNameFlags)[number],
): string[] | undefined {
  const [first, ...others] = nodes.flatMap(({ settings }) =>
    settings[flag] === undefined ? [] : [settings[flag].split(',')],
  )
  return first?.filter((name) => others.every((list) => list.includes(name)))
}
