// Needs Linux: it runs shell code for hosts.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { describe, expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { isInstalled } from '../../installed.ts'
import { temporaryFolder } from '../../unit/steps/local-script.ts'

const source = (path: string): string => shellFile(import.meta.url, `../../../src/${path}`)
const [functions = ''] = source('found/find-etcd.sh').split('\nmanifests=')
const hasSystemd = existsSync('/usr/lib/systemd/systemd') || existsSync('/lib/systemd/systemd')

type Files = Record<string, string | Buffer>

const forms: [string, (text: string) => string][] = [
  ['LF', (text) => text],
  ['CRLF', (text) => text.replaceAll('\n', '\r\n')],
  ['CR', (text) => text.replaceAll('\n', '\r')],
  ['a BOM', (text) => `\uFEFF${text}`],
  ['no last line end', (text) => text.trimEnd()],
]

describe.each(['dash', 'bash'].filter((name) => isInstalled(name)))('with %s as sh', (shell) => {
  /** `properties` are the lines of `systemctl show`, in which `@` is the directory of the files. */
  async function run(script: string, files: Files, properties: string[] = [], version = 252): Promise<string[]> {
    const cwd = await temporaryFolder(onTestFinished)
    const shown = properties.map((line) => `${line.replaceAll('@', cwd)}\n`).join('')
    for (const [name, content] of Object.entries({ ...files, shown })) {
      mkdirSync(dirname(join(cwd, name)), { recursive: true })
      writeFileSync(join(cwd, name), content)
    }
    const systemctl = `systemctl() {
      [ "$1" != --version ] || echo 'systemd ${version} (${version}.1)'
      for word do grep "^$word=" shown || :; done
    }`
    const local = functions.replace(/for folder in \/etc\/systemd.*; do/, 'for folder in "$PWD/units"; do')
    const options = { cwd, argv0: 'sh', encoding: 'utf8', env: { ...process.env, LC_ALL: 'C' } } as const
    const output = execFileSync(shell, ['-euc', `${local}\n${systemctl}\n${script}`, 'sh', ''], options)
    return output.replaceAll(cwd, '@').split('\n').slice(0, -1)
  }

  function directives(unit: string | Buffer, dropIns: Files = {}, version?: number): Promise<string[]> {
    const paths = Object.keys(dropIns).map((name) => (name.includes(' ') ? `"@/${name}"` : `@/${name}`))
    const script = "process=none; unit_facts etcd.service '' | sed -n 's/^directive //p'"
    return run(script, { unit, ...dropIns }, ['FragmentPath=@/unit', `DropInPaths=${paths.join(' ')}`], version)
  }

  test.each(forms)('a unit with %s is read without the values that may be secret', async (_, form) => {
    const unit = String.raw`[Unit]
# note \
 After = a.service \
# /etc/systemd/system/service.d/all.conf
b.service
Description=ends with \\
Requires=c.service \

[Service]
Environment=A=secret \
  Nice=secret
ExecReload=/bin/a \
;note
User=secret
Nice=1 \
`
    expect(await directives(form(unit))).toEqual([
      'After=a.service  b.service',
      'Description=ends with \\\\',
      'Requires=c.service',
      'Environment=set',
      'ExecReload=set',
      'Nice=1',
    ])
  })

  test('a variable after a broken continuation is not printed', async () => {
    expect(await directives('[Service]\nEnvironment=A=1 \\ \n  PASSWORD=secret\n[secret\n')).toEqual([
      'Environment=set',
    ])
  })

  test.runIf(hasSystemd)('unknown keys and keys in the wrong section are left out', async () => {
    const unit = '[Unit]\nNice=1\nUser=a\n[Service]\nAfter=a.service\nConditionHost=a\nToken=secret\nNice=2\n'
    expect(await directives(unit)).toEqual(['Nice=2'])
  })

  test.each<[string, string | Buffer, string[]]>([
    ['without a section', 'Nice=2\n', []],
    ['with another section', '[service]\nNice=2\n[Install]\nNice=3\n[X-Own]\nNice=4\n', []],
    ['with a broken header', '[Service]\nNice=2\n[Unit] # note\n[Service]\nNice=3\n', ['Nice=2']],
    ['in UTF-16', Buffer.from('\uFEFF[Service]\nNice=2\n', 'utf16le'), []],
    ['with a comment in Latin-1', Buffer.from('# Müller\n[Service]\nNice=2\n', 'latin1'), ['Nice=2']],
    ['with a value in Latin-1', Buffer.from('[Service]\nNice=2\nUser=Müller\nNice=3\n', 'latin1'), ['Nice=2']],
    ['with a value in UTF-8', '[Unit]\nDescription=Müller €\n', ['Description=Müller €']],
  ])('a drop-in %s is read on its own', async (_, text, expected) => {
    expect(await directives('[Service]\nNice=1 \\', { 'my own.conf': text })).toEqual(['Nice=1', ...expected])
  })

  test('an old systemd reads on after a value in Latin-1', async () => {
    const unit = Buffer.from('[Unit]\nDescription=Müller\nAfter=a.service\n', 'latin1')
    expect(await directives(unit, {}, 219)).toContain('After=a.service')
  })

  test('a drop-in for all services is left out', async () => {
    const dropIns = { 'service.d/a.conf': '[Service]\nNice=1\n', 'etcd.service.d/b.conf': '[Service]\nNice=2\n' }
    expect(await directives('', dropIns)).toEqual(['Nice=2'])
  })

  test.each(forms)('related units with %s are found', async (_, form) => {
    const files = {
      'units/a.service': form('[Unit]\nRequires=network.target \\\n  other.service etcd.service\n'),
      'units/b.service.d/own.conf': form('[Service]\nExecStart=/bin/systemctl \\\n  start etcd\n'),
      'units/c.service': form('[Unit]\n#Requires=etcd.service\nConflicts=a.service \\\n  etcd.service\n'),
    }
    expect(await run('related_units etcd.service', files, ['Names=etcd.service'])).toEqual(['a.service', 'b.service'])
  })

  test.each<[string, string[], number?]>([
    ['ETCD_A=1\r\nETCD_B="2"\r\n', ['ETCD_A=1', 'ETCD_B=2']],
    ['ETCD_A=1\rETCD_B=2', ['ETCD_A=1', 'ETCD_B=2']],
    ['\uFEFFETCD_A=1\nexport ETCD_B=2\n;ETCD_C=3\nnote\nETCD_D=\n', ['ETCD_D=']],
    [" ETCD_A = 1 2 \nETCD_B=' \"2\" '\nETCD_C=it's\n", ['ETCD_A=1 2', 'ETCD_B= "2" ', "ETCD_C=it's"]],
    ['ETCD_A=1,\\\n2\nETCD_B="1,\\\n2\\"\\n"\n', ['ETCD_A=1,2', 'ETCD_B=1,2"\\n']],
    ['ETCD_A="1" # note\n', ['ETCD_A=1# note']],
    ['OTHER="a\nETCD_A=secret"\n# it\'s\nETCD_B=2\n', ['ETCD_B=2']],
    ['# note \\\nETCD_A=1\n', [], 253],
    ['# note \\\nETCD_A=1\n', ['ETCD_A=1'], 254],
  ])('the environment file %j sets %j', async (text, expected, version) => {
    const properties = ['Environment=ETCD_X=1 "ETCD_Y=2 ETCD_Z=3"', 'EnvironmentFiles=@/my *.env (ignore_errors=no)']
    const found = await run('environment_of_unit etcd.service', { 'my own.env': text }, properties, version)
    expect(found).toEqual(['ETCD_X=1', 'ETCD_Y=2 ETCD_Z=3', ...expected])
  })

  test('the placeholder stops etcd with the environment files that systemd has read', async () => {
    const script = `tool=etcd.service unit=ours.service\n${source('features/adoption/conversion/previous-unit.sh')}
      drop_in=none; write_drop_in() { printf '%s\\n' "$@"; exit; }; leave_placeholder | grep ^EnvironmentFile`
    const properties = ['EnvironmentFiles=/a (ignore_errors=no)', 'EnvironmentFiles=/b% (ignore_errors=yes)']
    expect(await run(script, {}, properties)).toEqual(['', '-/a', '-/b%%'].map((path) => `EnvironmentFile=${path}`))
  })

  test.each(forms)('a manifest with %s is recognised', async (_, form) => {
    const files = {
      yaml: form("spec:\n  containers:\n  - image: 'mirror/own:1'\n    command:\n    - etcd\n    - --name=a\n"),
      json: form('{\n  "image": "registry.k8s.io/etcd:3.6.4-0"\n}\n'),
      other: form('spec:\n  containers:\n  - command:\n    - kube-apiserver\n    - --etcd-servers=a\n'),
    }
    const script = 'for file in yaml json other; do if runs_etcd $file; then echo $file; fi; done'
    expect(await run(script, files)).toEqual(['yaml', 'json'])
  })

  const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le')
  test.each([...forms, ['UTF-16', utf16] as const])('the paths in YAML with %s are found', async (_, form) => {
    const config = `data-dir: "/a" # note
# wal-dir: /old, wal-dir: /older
wal-dir:
peer-transport-security: { cert-file: '/b', key-file: /c }
client-transport-security:
  Cert-File : /d
  trusted-ca-file:
  key-file: >-
    /e
`
    const script = "process=none executable='' own_unit='' config=config; values_of '(dir|file)'"
    expect(await run(script, { config: form(config) })).toEqual(['/a', '/b', '/c', '/d', '/e'])
  })
})
