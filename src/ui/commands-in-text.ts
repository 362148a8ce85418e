import { suggestionsIn } from '#base/suggest.ts'

/** The place of a command in a text. */
export interface CommandSpan {
  start: number
  end: number
  /** `suggest` has built the whole command, so its quoting is known. */
  isSuggested: boolean
}

/**
 * Finds the commands in a line of a message, so that no line break gets into one. The end of another program's command
 * is unknown, so it reaches to the end of the line, or of the parentheses or backticks around it.
 */
export function commandsIn(line: string): CommandSpan[] {
  const suggested = suggestionsIn(line).map(({ at, line: command }): CommandSpan => {
    const end = at + command.length
    const goesOn = /^ (?:[|>&<]|[A-Z]{2})/.test(line.slice(end))
    return { start: at, end: goesOn ? line.length : end, isSuggested: !goesOn }
  })
  const others = Array.from(line.matchAll(commandStart), ({ index: start }): CommandSpan => {
    const closer = { '(': ')', '`': '`' }[line[start - 1] ?? '']
    const closing = closer === undefined ? -1 : line.indexOf(closer, start)
    const isEnclosed = closing !== -1 && !/['"(]/.test(line.slice(start, closing))
    return { start, end: isEnclosed ? closing : line.length, isSuggested: false }
  })
  const spans: CommandSpan[] = []
  for (const span of [...suggested, ...others].toSorted((one, other) => one.start - other.start))
    if (span.start >= (spans.at(-1)?.end ?? 0)) spans.push(span)
  return spans
}

/** Programs whose names are no English words. A message that advises another program needs an entry here. */
const programs =
  '[a-z]+ctl|etcdutl|apt(?:-[a-z]+)?|cd|chage|chattr|chgrp|chmod|chown|cp|crontab|curl|df|dnf|docker|du|' +
  'findmnt|firewall-cmd|fsfreeze|getent|git|grep|iconv|iostat|iptables|keytool|kubeadm|ls|mkdir|mv|nft|npm|npx|' +
  'openssl|ps|restic|restorecon|rm|rsync|scp|semanage|setfacl|setpriv|ss|ssh(?:-[a-z]+)?|sudo|tar|ufw|umount|unzip|' +
  'useradd|usermod'

/** After these words, the name of a program is part of a sentence. */
const prose =
  '(?:and|as|asks|can|cannot|could|did|does|fails|for|from|has|in|is|itself|lets|may|must|needs|nor|of|on|or|still|that|the|to|was|will|with|would)\\b(?!-)'

const commandStart = new RegExp(
  [
    `(?<=^|[ (\`])(?:[A-Z_]+=\\S* )*(?:${programs}) (?!${prose})`,
    // A message has added options to a suggested command, or has spelled it out.
    `(?<=^|[ (\`])(?:[A-Z_]+=\\S* )*etcd-deploy (?=(?!${prose})(?:[^ ,;:]+ ){1,4}-)`,
    // Any other word is a program if it begins a clause, and a short option or a quoted argument follows.
    `(?<=^ *|: |\\(|\\brun )[a-z][\\w.-]* (?=-[a-zA-Z]|['"$])`,
    `(?<=\\brun: )(?=\\S)`,
    `(?<=^ *|: )(?:echo|export|install|kill|mount|stat|touch) (?=[-/\\d]|[A-Z_]+=)`,
  ].join('|'),
  'g',
)
