import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import type { EtcdChange } from '#desired/state.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'

/** Extends the change of a running member's directories, so that its host tests a new connection, or undoes it. */
export function withDirectoryTest(change: EtcdChange, cluster: Cluster, node: Node): EtcdChange {
  const { host, what } = change
  return {
    ...change,
    isAlone: true,
    script: { text: proveDirectories, args: [...memberAccess(cluster, node), ...(change.script.args ?? [])] },
    explain: (failure) =>
      /^#@ restored$/m.test(failure.stdout)
        ? {
            code: 'permissions-rejected',
            message:
              'with the usual permissions of its directories, the member accepts no connection, so the previous ones were restored',
            host,
            tried: `${what} (${change.why}), then connect`,
            answered: failure.stderr.trim().split('\n').at(-1),
            next: [
              `compare the account of the process with the owners: ${suggest`exec --sudo --on ${host} -- ls -ln ${cluster.paths.config}`}`,
              'then run the same command again',
            ],
          }
        : scriptFailure(host, what, failure),
  }
}

const proveDirectories = shellFile(import.meta.url, './prove-directories.sh')
