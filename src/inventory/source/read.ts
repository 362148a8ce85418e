import { readText } from '../../base/text-file.ts'

/** Reads the source of an inventory. JSON is returned as the module that would export it, so that its lines can be found in the same way. */
export async function readSource(file: string): Promise<string> {
  const text = await readText(file)
  return file.endsWith('.json') ? `export default ${text}` : text
}
