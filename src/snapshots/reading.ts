import { statSync } from 'node:fs'

import { task, type OnProgress } from '#engine/task.ts'
import { chooseRenderer, openRenderer } from '#ui/renderer.ts'

/** A smaller file is read within a few seconds. */
const shownFromBytes = 256 * 2 ** 20

/** Shows on stderr how far a large file has been read, outside of a session. */
export async function whileReading<T>(file: string, read: (onProgress: OnProgress) => Promise<T>): Promise<T> {
  if (readFileSize(file) < shownFromBytes) return read(() => {})
  const renderer = await openRenderer(chooseRenderer({ json: false, isTTY: process.stderr.isTTY, env: process.env }))
  // The live view begins after the first output.
  await renderer.aside(() => Promise.resolve())
  try {
    return await task(renderer.emit, { id: 'read', what: `verify ${file}` }, read)
  } finally {
    await renderer.close()
  }
}

/** Returns 0 after an error, which the code that reads the file reports later. */
function readFileSize(file: string): number {
  try {
    return statSync(file).size
  } catch {
    return 0
  }
}
