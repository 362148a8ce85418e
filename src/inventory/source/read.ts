import { readText } from '#base/text-file.ts'

/** Reads an inventory's source. JSON is turned into a module, so that its lines can be found in the same way. */
export async function readSource(file: string): Promise<string> {
  const text = await readText(file)
  return file.endsWith('.json') ? `export default ${text}` : text
}
