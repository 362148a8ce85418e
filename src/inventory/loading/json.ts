import { realpath } from 'node:fs/promises'

import { DeployError, exitCode } from '#base/errors.ts'
import { readText } from '#base/text-file.ts'

export function isJsonFile(file: string): boolean {
  return file.toLowerCase().endsWith('.json')
}

/** Reads an inventory that another program has generated. Returns it like `loadModule`. */
export async function loadJson(path: string): Promise<{ module: Record<string, unknown>; file: string }> {
  const file = await realpath(path)
  const inventory = parsed(await readText(file), file)
  // Editors find the schema through this key.
  if (typeof inventory === 'object' && inventory !== null && '$schema' in inventory) delete inventory.$schema
  return { module: { default: inventory }, file }
}

function parsed(text: string, file: string): unknown {
  try {
    return JSON.parse(text) as unknown
  } catch (cause) {
    const reason = (cause instanceof Error ? cause.message : String(cause)).replaceAll(/\s+/g, ' ')
    const line = /\(line (\d+)/.exec(reason)?.[1]
    const location = line === undefined ? file : `${file}:${line}`
    const next = notInJson.flatMap(([pattern, hint]) => (pattern.test(text) ? [hint] : []))
    throw new DeployError({ message: `${location}: invalid JSON: ${reason}`, next, exitCode: exitCode.usage, cause })
  }
}

/** Hints for typical mistakes in handwritten JSON. The error of `JSON.parse` names only a character. */
const notInJson: [RegExp, string][] = [
  [/^\s*#|(^|[\s,{[])\/[/*]/m, 'delete the comments: JSON has none'],
  [/,\s*[}\]]/, 'delete the comma after the last entry, before } or ]'],
  [/^```/m, 'delete the lines with ```'],
  [/^\s*'|[{[,:]\s*'/m, 'write " instead of \''],
]
