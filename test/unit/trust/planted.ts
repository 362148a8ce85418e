import * as fc from 'fast-check'

/** A harmless word that no command, path or inventory may get from a host. */
export const marker = 'FROM-THE-HOST'

/** Texts that would end a word of a shell, a path or a string of TypeScript, or control a terminal. */
export const hostileTexts = [
  `x; echo ${marker}`,
  `x$(echo ${marker})`,
  `x\`echo ${marker}\``,
  `x'+'${marker}`,
  `x\necho ${marker}`,
  `x\recho ${marker}`,
  `--${marker}`,
  `../../${marker}`,
  `\u001b]0;${marker}\u0007`,
  `\u009b2J${marker}`,
  'x'.repeat(100_000),
]

export const hostileValues: unknown[] = [...hostileTexts, null, true, -1, 1e308, [], {}, [[marker]], { [marker]: 1 }]

export const anyText = fc.oneof(fc.constantFrom(...hostileTexts), fc.string(), fc.string({ unit: 'binary' }))

/** Returns a copy of a JSON value for each place in it, with `planted` at that place. */
export function plantedEverywhere(value: unknown, planted: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [planted]
  const inside = Object.entries(value).flatMap(([key, each]) =>
    plantedEverywhere(each, planted).map((changed) => Object.assign(structuredClone(value), { [key]: changed })),
  )
  return [planted, ...inside]
}
