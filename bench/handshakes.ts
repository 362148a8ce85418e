import { loadInventory } from '#inventory/load.ts'
import { logIn } from './log-in.ts'

// Logs in to the hosts of each inventory and runs nothing there. This is the minimum cost for any tool in this process.
for (const file of process.argv.slice(2)) for (const host of await logIn(await loadInventory(file))) host.close()
