import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { onceInstalled, textFile } from '#desired/file.ts'
import type { Problem } from '#engine/problem.ts'
import { memberRemarks } from '#preflight/remarks.ts'
import { worded } from '../../facts.ts'
import { cluster, etcd, host } from '../observe/samples.ts'

const of = cluster({ tls: { mode: 'mutual' } })
const at = layoutOf(of)
const rights = { mode: 0o644, owner: 'root', group: 'root' }
const file = (path: string, text: string) => [path, onceInstalled(textFile(path, text, rights))] as const
/** The beginning of the SHA-256 of "unit\n". */
const checksum = '8864b17444ee3d89'

function remarks(environment: Record<string, string>, env = ''): Problem[] {
  const files = new Map([file(at.unit, 'unit\n'), file(at.env, env)])
  const on = host(of, 'node2', { files, process: { executable: '', upS: 9, environment } })
  const observed = { hosts: new Map([['node1', host(of, 'node1')] as const, ['node2', on] as const]) }
  return memberRemarks(of, observed)
}

test.each<[string, Record<string, string>, string[]]>([
  ['the installed unit', { DEPLOYED_UNIT: 'a', UNIT_CHECKSUM: checksum }, []],
  ['another text of the unit', { DEPLOYED_UNIT: 'a', UNIT_CHECKSUM: 'b' }, ['restart-pending']],
  ['the installed unit of the first release', { DEPLOYED_UNIT: checksum }, []],
  ['the unit of the first release, which was replaced', { DEPLOYED_UNIT: 'a' }, ['restart-pending']],
  ['a proxy for https', { HTTPS_PROXY: 'set' }, ['proxy-in-environment']],
  ['a proxy for https in small letters', { https_proxy: 'set' }, ['proxy-in-environment']],
  ['a proxy for http, which peer connections do not use', { HTTP_PROXY: 'set' }, []],
  ['a proxy with exceptions', { HTTPS_PROXY: 'set', no_proxy: 'set' }, []],
])('a member that was started with %s', (_, environment, codes) => {
  expect(remarks(environment)).toMatchObject(codes.map((code) => ({ warning: true, error: { code, host: 'node2' } })))
})

test('says nothing of a pending restart if the plan has that restart', () => {
  const process = { executable: '', upS: 9, environment: { DEPLOYED_UNIT: 'a', UNIT_CHECKSUM: 'b' } }
  const on = (name: string) => host(of, name, { files: new Map([file(at.unit, 'unit\n')]), process })
  const observed = { hosts: new Map(['node1', 'node2'].map((name) => [name, on(name)])) }
  expect(memberRemarks(of, observed, observed, ['node1'])).toMatchObject([{ error: { host: 'node2' } }])
})

test('reports files of a newer etcd-deploy with both versions', () => {
  const versions = worded(/9\.1\.0 \(revision 999\).* \d+\.\d+\.\d+\S* \(revision \d+\)$/)
  expect(remarks({}, '# Written by etcd-deploy 9.1.0, revision 999.\n')).toMatchObject([
    { warning: true, error: { code: 'newer-files', host: 'node2', ...versions } },
  ])
})

test('a database that is mostly free space: the remark names the command that returns it', () => {
  const large = (name: string) =>
    host(of, name, { etcd: etcd(of, name, {}, { dbSizeBytes: 500 * 2 ** 20, dbSizeInUseBytes: 2 ** 20 }) })
  const observed = { hosts: new Map(['node1', 'node2'].map((name) => [name, large(name)])) }
  const [remark] = memberRemarks(of, observed)
  expect(remark?.error.next.join()).toContain('etcd-deploy space --reclaim')
})
