import type { Described, Item, Reference } from './commands.ts'
import { exitCodes, exitCodesOfHosts } from './exit-codes.ts'

/** Returns the text of docs/commands.md. */
export function markdownOf({ commonOptions, groups }: Reference): string {
  const overview = groups.flatMap(({ title, topics }) =>
    topics.map(({ commands, summary }, index) => [
      index === 0 ? `**${title}**` : '',
      commands.map(({ name }) => `[${name}](#${name.replaceAll(' ', '-')})`).join(', '),
      prose(summary),
    ]),
  )
  const blocks = [
    '<!-- `npm run reference` writes this page from the definition of the command line. Do not edit it. -->',
    '# Commands',
    'All commands, with their options and [exit codes](#exit-codes). `--help` after a command prints the same, and so does `man etcd-deploy`.',
    table(['group', 'commands', 'purpose'], overview),
    '## Common options',
    'Each command below lists those that it takes. Options with lists, such as `--on`, can be repeated.',
    itemTable('option', commonOptions),
    '## Exit codes',
    table(
      ['code', 'meaning', 'what to do'],
      exitCodes.map(({ code, meaning, next }) => [String(code), prose(meaning), prose(next)]),
    ),
    `${exitCodesOfHosts} Errors also have a [code for scripts](troubleshooting.md).`,
    ...groups.flatMap(({ title, topics }) => [
      // The plain title "Start" would take the anchor of the command `start`.
      `## Commands: ${title.toLowerCase()}`,
      ...topics.flatMap(({ commands }) => commands.flatMap(section)),
    ]),
  ]
  return `${blocks.join('\n\n')}\n`
}

function section({ name, usage, description, own: specific, common, examples }: Described): string[] {
  const flags = common.map(({ term }) => `\`${/--[\w-]+/.exec(term)?.[0]}\``)
  return [
    `### ${name}`,
    `${prose(description.charAt(0).toUpperCase() + description.slice(1))}${/[.?]$/.test(description) ? '' : '.'}`,
    `    ${usage}`,
    ...(specific.length === 0 ? [] : [itemTable('argument or option', specific)]),
    ...(flags.length === 0 ? [] : [`[Common options](#common-options): ${flags.join(', ')}`]),
    'Examples:',
    examples.map((line) => `    ${line}`).join('\n'),
  ]
}

function itemTable(title: string, items: readonly Item[]): string {
  return table(
    [title, 'meaning'],
    items.map(({ term, text }) => [`\`${term}\``, prose(text)]),
  )
}

/** The columns are not aligned, so that a new option changes only one line. */
function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n')
}

/** Help texts are plain text: Markdown must not read their signs as its own. */
function prose(text: string): string {
  return text
    .replaceAll(/\s*\n\s*/g, ' ')
    .replaceAll(/[\\`*<[~]/g, '\\$&')
    .replaceAll(/(?<![\w-])--[a-z][a-z\d-]*/g, '`$&`')
}
