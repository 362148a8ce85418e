import { quote } from '#base/quote.ts'
import { shellFile } from '#base/shell-file.ts'
import type { Cluster } from '#inventory/model.ts'
import { layoutOf } from '../layout.ts'
import { managedHeader } from '../service/unit.ts'
import { loginLayoutOf } from './layout.ts'

/**
 * The text of the script that runs etcdctl as etcd's root user. `lent` has the paths of further password files to try.
 */
export function loginProgram(cluster: Cluster, lent: readonly string[] = []): string {
  const { password, previous } = loginLayoutOf(cluster)
  const files = [password, ...lent, previous].join(' ')
  return `#!/bin/sh\n${managedHeader(cluster)}\netcdctl=${quote(layoutOf(cluster).etcdctl)} passwords=${quote(files)}\n${logIn}`
}

const logIn = shellFile(import.meta.url, './log-in.sh')
