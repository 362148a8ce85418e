// Arguments: an inventory, and wishes as JSON. Writes the inventory into the current directory, as a takeover does. It runs in a process of
// its own, because vitest loads modules without the hooks of Node.
import { writtenInventory } from '#features/state/inventory.ts'
import { writeInventory } from '#features/state/takeover/write-inventory.ts'
import { loadInventory } from '#inventory/load.ts'

const [file, text = '{}'] = process.argv.slice(2)
const { addresses = {}, ...wishes } = JSON.parse(text) as { addresses?: Record<string, string> }
const written = writtenInventory(await loadInventory(file, { connects: false }))
const result = await writeInventory(written, { ...wishes, addresses: new Map(Object.entries(addresses)) }, (event) => {
  if ('message' in event) console.log(event.message)
})
console.log(result.file)
