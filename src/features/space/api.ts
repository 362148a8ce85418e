/** What other features may import from this one. */
export { checkDefrag } from './checks.ts'
export { canDefragment, defragmentUnused, mostlyUnused } from './unused.ts'
export { defragStopsUnits } from './defrag-plan.ts'
