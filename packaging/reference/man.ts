import type { Described, Item, Reference, Topic } from './commands.ts'
import { exitCodes, exitCodesOfHosts } from './exit-codes.ts'

/** Returns the man pages by their file names: one for the program, and one for each command of its `--help`. */
export function manPagesOf(reference: Reference, version: string): Map<string, string> {
  const page = (name: string, summary: string, lines: readonly string[]): [string, string] => [
    `${name}.1`,
    [
      // No date, so that equal sources become equal packages.
      `.TH ${roff(name.toUpperCase())} 1 "" "etcd-deploy ${version}" "etcd-deploy manual"`,
      // Hyphenation would break options and paths.
      '.nh',
      '.ad l',
      '.SH NAME',
      `${roff(name)} \\- ${roff(summary)}`,
      ...lines,
      '',
    ].join('\n'),
  ]
  const topics = reference.groups.flatMap((group) => group.topics)
  return new Map([
    page('etcd-deploy', reference.description, overview(reference)),
    ...topics.map((topic) => page(`etcd-deploy-${topic.name}`, topic.summary, topicLines(topic))),
  ])
}

function overview({ groups, commonOptions }: Reference): string[] {
  return [
    '.SH SYNOPSIS',
    roff('etcd-deploy <command> [options]'),
    '.SH COMMANDS',
    ...groups.flatMap(({ title, topics }) => [
      `.SS ${roff(title)}`,
      ...list(topics.map(({ name, summary }) => ({ term: name, text: summary }))),
    ]),
    '.SH COMMON OPTIONS',
    ...list(commonOptions),
    '.SH EXIT STATUS',
    ...list(exitCodes.map(({ code, meaning }) => ({ term: String(code), text: meaning }))),
    '.PP',
    roff(exitCodesOfHosts),
    // npm installs only the pages that package.json names, so this one has all commands.
    ...groups.flatMap(({ topics }) =>
      topics.flatMap(({ commands }) =>
        commands.flatMap((command) => [
          `.SH ${roff(`etcd-deploy ${command.name}`.toUpperCase())}`,
          ...verbatim([command.usage]),
          '.PP',
          ...commandLines(command),
        ]),
      ),
    ),
    '.SH SEE ALSO',
    roff('README.md and the manual in docs/ are in the directory of the program, such as /usr/lib/etcd-deploy.'),
  ]
}

function topicLines({ name, commands }: Topic): string[] {
  return [
    '.SH SYNOPSIS',
    ...verbatim(commands.map(({ usage }) => usage)),
    ...commands.flatMap((command) => [
      `.SH ${command.name === name ? 'DESCRIPTION' : roff(command.name.toUpperCase())}`,
      ...commandLines(command),
    ]),
    '.SH SEE ALSO',
    roff('etcd-deploy(1) lists the exit codes.'),
  ]
}

function commandLines({ description, own: specific, common, examples }: Described): string[] {
  return [roff(description), ...list([...specific, ...common]), '.SS Examples', ...verbatim(examples)]
}

function list(items: readonly Item[]): string[] {
  return items.flatMap(({ term, text }) => ['.TP', `\\fB${roff(term)}\\fR`, roff(text)])
}

function verbatim(lines: readonly string[]): string[] {
  return ['.nf', ...lines.map(roff), '.fi']
}

/** roff would print other signs for these, and a shell would not understand a pasted example. */
const signs: Readonly<Record<string, string>> = {
  '\\': '\\e',
  '-': '\\-',
  "'": '\\(aq',
  '"': '\\(dq',
  '`': '\\(ga',
  '~': '\\(ti',
  '^': '\\(ha',
}

/** Returns one line of roff that prints this text. A dot at its start would begin a request. */
function roff(text: string): string {
  return text
    .replaceAll(/\s*\n\s*/g, ' ')
    .replaceAll(/[\\'"`~^-]/g, (sign) => signs[sign] ?? sign)
    .replaceAll(/[^ -~]/gu, (sign) => `\\[u${sign.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}]`)
    .replace(/^\./, '\\&.')
}
