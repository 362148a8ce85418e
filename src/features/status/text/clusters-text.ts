import type { ErrorJson } from '#base/errors.ts'
import { suggestAsIs } from '#base/suggest.ts'
import type { StatusSection } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { table, type Cell, type Column } from '#ui/table.ts'
import { cleanLine } from '#ui/text.ts'
import { bytesText, countText, validityText } from '#ui/units.ts'
import type { ClusterStatus } from '../model.ts'
import { headline } from './status-headline.ts'
import type { StatusDisplay } from './status-table.ts'

/** The result of `status` for one of several inventories. */
export type ClusterAnswer = { inventory: string } & ({ status: ClusterStatus } | { error: ErrorJson })

/** Shows several clusters in one table, followed by a line for each that has a problem or could not be read. */
export function clustersText(
  answers: readonly ClusterAnswer[],
  { colors, columns }: StatusDisplay,
  sections: readonly StatusSection[],
): string {
  const rows = answers.flatMap((answer) =>
    'status' in answer ? [allColumns.map(({ cell }) => cell(answer.status, colors, sections))] : [],
  )
  const problemLines = answers.flatMap((answer) => problemLine(answer, colors, sections))
  const count = countText(answers.length, 'cluster')
  const summary =
    problemLines.length === 0
      ? [`${colors.green('✔')} ${count}, no problems`]
      : [`${count}, ${problemLines.length} with problems:`]
  const overview = rows.length === 0 ? [] : [table(allColumns, rows, { colors, maxWidth: columns }), '']
  return [...overview, ...summary, ...problemLines].join('\n')
}

const none = '–'

interface ClusterColumn extends Column {
  cell(status: ClusterStatus, colors: Colors, sections: readonly StatusSection[]): Cell
}

const allColumns: readonly ClusterColumn[] = [
  { title: 'CLUSTER', cell: ({ cluster }, colors) => ({ text: cluster, style: colors.bold }) },
  { title: 'HEALTHY', align: 'right', cell: healthyCell },
  { title: 'SURVIVES', align: 'right', cell: ({ quorum }) => String(Math.max(0, quorum.survives)) },
  { title: 'ETCD', cell: ({ members }) => [...new Set(members.flatMap(({ version }) => version ?? []))].join(', ') },
  { title: 'DB', align: 'right', cell: ({ members }) => databaseText(members) },
  { title: 'CERTS', align: 'right', cell: certificatesCell },
  { title: 'DRIFT', cell: driftCell },
]

function healthyCell({ quorum: { healthy, unknown, voters, survives } }: ClusterStatus, colors: Colors): Cell {
  const style = healthy === voters ? colors.green : survives < 0 ? colors.red : colors.yellow
  return { text: `${unknown === voters ? '?' : healthy}/${voters}`, style }
}

/** Shows the largest database: all members hold the same data. */
function databaseText(members: ClusterStatus['members']): string {
  const sizes = members.flatMap(({ db }) => db?.sizeBytes ?? [])
  return sizes.length === 0 ? none : bytesText(Math.max(...sizes))
}

function certificatesCell(status: ClusterStatus, colors: Colors, sections: readonly StatusSection[]): Cell {
  const others = sections.flatMap((section) => section.certsColumn?.(status) ?? [])
  const all = [...status.members.flatMap(({ certificates }) => certificates), ...others]
  const expiries = all.flatMap(({ notAfter }) => notAfter ?? [])
  if (expiries.length === 0) return none
  return {
    text: validityText(expiries, status.time),
    style: others.some(({ isDue }) => isDue) ? colors.yellow : (plain) => plain,
  }
}

function driftCell({ drift, members }: ClusterStatus, colors: Colors): Cell {
  if (drift.notSeen !== null) return 'not seen'
  if (drift.refused.length > 0) return { text: 'up refuses', style: colors.yellow }
  const hosts = new Set(drift.changes.map(({ host }) => host)).size
  if (hosts === 0 && members.some(({ inInventory, hostReached }) => inInventory && !hostReached)) return 'not seen'
  return hosts === 0 ? none : { text: countText(hosts, 'host'), style: colors.yellow }
}

function problemLine(answer: ClusterAnswer, colors: Colors, sections: readonly StatusSection[]): string[] {
  const { inventory } = answer
  const more = colors.dim(cleanLine(`(${suggestAsIs`status ${inventory}`})`))
  if ('error' in answer)
    return [`${colors.red('✖')} ${cleanLine(inventory)}: ${cleanLine(answer.error.message)} ${more}`]
  return answer.status.exitCode === 0 ? [] : [`${headline(answer.status, colors, sections)} ${more}`]
}
