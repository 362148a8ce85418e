import { hostOutput } from '../../../test/lab/lab.ts'
import { knownKey } from '../data.ts'
import { goClient } from '../go-client.ts'
import { onFirstHost } from '../hosts.ts'
import type { Stopwatch } from '../stopwatch.ts'

/** The keys are deleted twice: the Go client restores them, and then etcd-deploy. */
export async function undoDeletion(watch: Stopwatch, prefix: string): Promise<void> {
  const first = await deleteKeys(prefix)
  await watch.tool('write', await goClient(watch, { bulk: 'restore-keys', prefix, revision: first }))

  const revision = await deleteKeys(prefix)
  const get = `etcdctl get --command-timeout 10m --rev ${revision}`
  await watch.tool('get', () => onFirstHost(`${get} ${knownKey}`))
  await watch.tool('read', () => onFirstHost(`${get} --prefix ${prefix}`))
  const at = ['--revision', `${revision}`]
  await watch.reads('keys log', { args: [prefix], byTools: { read: 1 } })
  await watch.reads('keys get', { args: [knownKey, ...at], byTools: { get: 1 }, isTextOnly: true })
  await watch.reads('keys diff', { args: [prefix, ...at], byTools: { read: 1 } })
  await watch.changes('keys restore', { args: [prefix, ...at, '--yes'], byTools: { write: 1 } })
}

/** Returns the last revision that has the keys. etcd answers after 7 s that a large deletion has timed out, and goes on. */
async function deleteKeys(prefix: string): Promise<number> {
  const script = `etcdctl get ${knownKey} --keys-only -w json
    etcdctl del --prefix ${prefix} >/dev/null 2>&1
    for each in $(etcdctl member list | cut -d, -f5); do
      timeout 600 sh -c 'until etcdctl --endpoints "$0" get ${knownKey} -w json | grep -v count; do sleep 1; done' "$each" >/dev/null 2>&1 || exit
    done`
  return (JSON.parse(await hostOutput('node1', script)) as { header: { revision: number } }).header.revision
}
