import { hostOutput } from '../../../test/lab/lab.ts'
import { deletedPrefix, knownKey } from '../data.ts'
import { goClient } from '../go-client.ts'
import { onFirstHost } from '../hosts.ts'
import type { Stopwatch } from '../stopwatch.ts'

/** A tenth of the keys is deleted twice: the Go client restores them, and then etcd-deploy. */
export async function undoDeletion(watch: Stopwatch): Promise<void> {
  const first = await deleteKeys()
  await watch.tool('write', await goClient(watch, { bulk: 'restore-keys', prefix: deletedPrefix, revision: first }))

  const revision = await deleteKeys()
  const get = `etcdctl get --command-timeout 10m --rev ${revision}`
  await watch.tool('get', () => onFirstHost(`${get} ${knownKey}`))
  await watch.tool('read', () => onFirstHost(`${get} --prefix ${deletedPrefix}`))
  const at = ['--revision', `${revision}`]
  await watch.reads('keys log', { args: [deletedPrefix], byTools: { read: 1 } })
  await watch.reads('keys get', { args: [knownKey, ...at], byTools: { get: 1 }, isTextOnly: true })
  await watch.reads('keys diff', { args: [deletedPrefix, ...at], byTools: { read: 1 } })
  await watch.changes('keys restore', { args: [deletedPrefix, ...at, '--yes'], byTools: { write: 1 } })
}

/** Returns the last revision that has the keys. */
async function deleteKeys(): Promise<number> {
  const answer = await hostOutput('node1', `etcdctl del --command-timeout 10m --prefix ${deletedPrefix} -w json`)
  return (JSON.parse(answer) as { header: { revision: number } }).header.revision - 1
}
