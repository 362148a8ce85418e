import { readText } from '#base/text-file.ts'
import { isJsonFile } from '../loading/json.ts'

/** Reads an inventory's source. JSON is turned into a module, so that its lines can be found in the same way. */
export async function readSource(file: string): Promise<string> {
  const text = await readText(file)
  return isJsonFile(file) ? `export default ${text}` : text
}
