import { spawnSync } from 'node:child_process'

import { isInstalled } from './installed.ts'
import { needingLinux, needingOpenssl } from './select-files.ts'

/** Before the project `programs` runs, prints which of its tests this machine skips, and why. */
export default function setup(): void {
  for (const { reason, files } of unmetNeeds()) console.log(`Skipping ${files.length} files of tests: ${reason}.`)
  const missing = optionalPrograms.filter((program) => !isInstalled(program))
  if (missing.length > 0) console.log(`Skipping the tests of programs that are not installed: ${missing.join(', ')}.`)
}

export function filesLeftOut(): string[] {
  return unmetNeeds().flatMap(({ files }) => files)
}

/** Each test that runs one of these has its own `skipIf`. */
const optionalPrograms = ['ps', 'ssh', 'ssh-agent', 'ssh-keygen', 'systemd-analyze']

export function unmetNeeds(): { reason: string; files: string[] }[] {
  const needs = []
  if (process.platform !== 'linux')
    needs.push({ reason: 'they need Linux, mostly to run the scripts of hosts', files: needingLinux() })
  // The `openssl` of macOS is LibreSSL.
  if (!/^OpenSSL [3-9]/.test(String(spawnSync('openssl', ['version']).stdout)))
    needs.push({ reason: 'they need OpenSSL 3 or newer on the PATH', files: needingOpenssl() })
  return needs
}
