import type { Denial, ObservedDependents, ObservedNextStart } from '../state.ts'

/** Parses the output of probe/next-start.sh. */
export function readNextStart(lines: readonly string[]): ObservedNextStart {
  const values = (key: string): string[] =>
    lines.filter((line) => line.startsWith(`${key} `)).map((line) => line.slice(key.length + 1))
  const number = (key: string): number | undefined =>
    values(key)
      .filter((value) => /^\d{1,10}$/.test(value))
      .map(Number)[0]
  return {
    lostFiles: values('lost'),
    lacking: values('lacks'),
    processIds: { uid: number('process-uid'), gid: number('process-gid') },
    account: { user: values('user')[0], group: values('group')[0] },
    accountIds: { uid: number('uid'), gid: number('gid') },
    denials: [...new Set(values('denied'))].flatMap((text): Denial[] => {
      const [, need, path] = /^(enter|run|read|write) (\/.*)$/.exec(text) ?? []
      return path === undefined ? [] : [{ need: need as Denial['need'], path }]
    }),
    untried: values('untried')[0],
  }
}

/** Parses the output of probe/dependents.sh. Returns undefined if no unit depends on the member. */
export function readDependents(lines: (section: string) => string[]): ObservedDependents | undefined {
  const sections = ['dependents', 'bound-dependents', 'stopped-dependents'].map(lines)
  if (sections.flat().length === 0) return undefined
  const [running = [], bound = [], stopped = []] = sections.map((section) =>
    section.flatMap((line) => /^([\w:.\\@][\w:.\\@-]{0,254}) \d+$/.exec(line)?.[1] ?? []),
  )
  return { running, bound, stopped, isIncomplete: sections.flat().includes('!unread') }
}
