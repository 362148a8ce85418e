import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, extname, join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'

const header = '# Private keys that etcd-deploy has written'

/**
 * Keeps a file with a private key out of Git. Call it before the file is written. Only that file is ignored, as users
 * commit the others, such as alert rules. Only warns if the directory or its `.gitignore` is the user's.
 */
export function ignoreKey(file: string, warn: (line: string) => void): void {
  const [directory, name] = [dirname(file), basename(file)]
  const path = join(directory, '.gitignore')
  const lines = linesOf(path)
  const entry = `/${name.replaceAll(/[\\*?[]| $/g, '\\$&')}`
  if (lines.includes(entry)) return
  if (lines[0] === header || !existsSync(directory) || (isInRepository(directory) && hasOnlyOurFiles(directory))) {
    writeFiles([{ path, content: `${[...(lines.length > 0 ? lines : [header]), entry].join('\n')}\n`, mode: 0o644 }])
    return
  }
  const usual = ['*', name, `*${extname(name)}`]
  const isIgnored = upwards(directory).some((each) =>
    linesOf(join(each, '.gitignore')).some((line) => usual.includes(line)),
  )
  if (isInRepository(directory) && !isIgnored)
    warn(`${file} has a private key, and is in a Git repository: make sure that .gitignore covers it`)
}

function hasOnlyOurFiles(directory: string): boolean {
  try {
    return readdirSync(directory).every((name) => /\.(crt|key|p12)$|^etcd-\w+\.(yml|json)$/.test(name))
  } catch {
    return false
  }
}

function isInRepository(directory: string): boolean {
  return upwards(directory).some((each) => existsSync(join(each, '.git')))
}

function upwards(directory: string): string[] {
  return dirname(directory) === directory ? [directory] : [directory, ...upwards(dirname(directory))]
}

function linesOf(path: string): string[] {
  try {
    return readFileSync(path, 'utf8').trimEnd().split(/\r?\n/)
  } catch {
    return []
  }
}
