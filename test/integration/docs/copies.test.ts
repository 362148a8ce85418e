import { randomBytes } from 'node:crypto'
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { runInNewContext } from 'node:vm'

import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'

import type { BackupOptions } from '#inventory/define.ts'
import { blocksOf, read } from '../../docs/pages.ts'
import { buildReleasedProgram, hasReleasedCommits, releases } from '../../instruments/released-program.ts'
import { hostOutput, labHost, labReset, stateFiles, type NodeName } from '../../lab/lab.ts'
import { copyPrograms, installOn, startS3 } from '../support/copy-programs.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { inventoryOf } from './every-day.ts'
import { follow } from './follow.ts'
import { readerAt, type Reader } from './reader.ts'

// Runs the recipes of the page with the real programs. The host node4 is no member: it stores the copies.
const page = 'docs/copies.md'
const programs = await copyPrograms()
const store = labHost('node4').address
const user = { id: 'etcd-backups', secret: randomBytes(12).toString('hex') }
const long = { timeout: 600_000 }
let s3 = ''

beforeAll(async () => {
  if ('reason' in programs) return
  await labReset(['node4'])
  await installOn('node4', programs.folder)
  s3 = await startS3('node4', programs.minio, user)
  const ownKey = readFileSync(`${stateFiles.key}.pub`, 'utf8')
  await hostOutput(
    'node4',
    'useradd -m copies; cd ~copies; mkdir .ssh; cat >.ssh/authorized_keys; chown -R copies: .',
    ownKey,
  )
}, 180_000)
beforeEach(({ skip }) => skip('reason' in programs, 'reason' in programs ? programs.reason : ''))
afterAll(async () => {
  if (!('reason' in programs)) await labReset(['node4'])
})

test('the page for production leads from empty hosts to copied backups and exit code 0', long, async () => {
  const production = 'docs/production.md'
  const hosts: NodeName[] = ['node1', 'node2', 'node3']
  await newHosts(hosts)
  const site = await newSite({ nodes: hosts })
  onTestFinished(() => site.remove())
  const reader = readerWithPrograms(site)
  // The store is also the machine of Patroni.
  await hostOutput(
    'node4',
    `useradd postgres; printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >/etc/systemd/system/patroni.service; systemctl daemon-reload`,
  )
  const repository = ['https://s3.example.com/etcd', `${s3}/of-production`] as const
  writeFileSync(site.file, inventoryOf(production, site, [repository, ["'db1', 'db2'", `'${store}'`]]))
  const credentials = blocksOf(production).find(({ language }) => language === 'ini')?.text ?? ''
  await follow(production, reader, {
    names: [repository],
    steps: {
      'mkdir -m 700 secrets': {
        after: () =>
          writeSecret(site, 's3-key', credentials.replace('KEY_ID', user.id).replace('SECRET_KEY', user.secret)),
      },
      // The disk of the test machine may be too slow for etcd.
      'etcd-deploy check': { typed: (command) => `${command} || [ $? = 4 ]` },
    },
  })

  expect(await hostOutput('node4', 'stat -c %U /etc/patroni/etcd/patroni.key')).toBe('postgres\n')
  expect(await hostOutput('node4', 'ls /srv/s3/of-production/snapshots')).not.toBe('')
  const added = await typeBlock(reader, 'git init -q; git add -A . ":!home"; git ls-files')
  expect(added).toContain('inventory.ts')
  expect(added).not.toMatch(/^pki\/|^secrets\/(?!\.gitignore)/m)
})

test('restic brings back the last copied write of three hosts', long, async () => {
  const recipe = recipeOf('restic', 'of-directories')
  const hosts: NodeName[] = ['node1', 'node2', 'node3']
  const { site, reader } = await newController(hosts, recipe.backup)
  writeSecret(site, 's3-key', recipe.block('Set up', 'ini'))
  const [exports = '', passphrase, init] = recipe.block('Set up').trim().split('\n')

  // Without the last line of the set-up, `status` passes on what restic says.
  await typeBlock(reader, `${passphrase}`)
  await site.run('up')
  expect((await site.run(['backup now', '--on', 'node1'])).code).toBe(1)
  const status = await reader.type('etcd-deploy status')
  expect([status.code, status.stdout.replaceAll(/\s+/g, ' ')]).toEqual([
    4,
    expect.stringContaining('Is there a repository'),
  ])

  await typeBlock(reader, `${exports}\n${init}`)
  await writeAndCopy(site, hosts, [user.secret, secretOf(site, 'restic-password')])
  await typeBlock(reader, `${exports}\n${recipe.block('Prune')}`)
  const heir = await loseEverything(site, hosts)
  // Each snapshot is complete by itself.
  await typeBlock(heir, `${exports}\nrestic restore latest --target latest`)
  expect(namesIn(join(heir.folder, 'latest')).map((name) => name.split('.').at(-1))).toEqual(
    expect.arrayContaining(['db', 'info', 'age', 'gz']),
  )
  await typeBlock(heir, `${exports}\n${recipe.block('Fetch')}`)
  await expectRestored(heir)
})

test.runIf(await hasReleasedCommits())('the recipe of 1.4.0 for restic, and its copies, still work', long, async () => {
  const recipe = recipeOf('restic', 'of-files')
  const copyWith = [...(recipe.backup.copyWith ?? []).slice(0, 6), '{file}']
  const { site, reader } = await newController(['node1'], { ...recipe.backup, every: '6h', copyWith })
  writeSecret(site, 's3-key', recipe.block('Set up', 'ini'))
  await typeBlock(reader, recipe.block('Set up'))
  const [exports] = recipe.block('Set up').split('\n')
  const pruneAndFetch = `${exports}\n${recipe.block('A repository that was filled with')}`

  // 1.4.0 copies the only backup, and the first writes. This release continues its journal.
  const program = await buildReleasedProgram(releases['1.4.0'])
  await expectDone(site.run('up', { program }))
  await stopTimers(['node1'])
  await hostOutput('node1', 'etcdctl put in-backup yes')
  await expectDone(site.run('backup now', { program }))
  await hostOutput('node1', 'etcdctl put on-node1 yes; systemctl start etcd-backup-journal')
  await expectDone(site.run(['up', '--allow-downtime']))
  await stopTimers(['node1'])
  await hostOutput('node1', 'etcdctl put last yes; systemctl start etcd-backup-journal')
  const heir = await loseEverything(site, ['node1'])
  await typeBlock(heir, pruneAndFetch)

  // With only the databases, nothing tells whether a journal is missing.
  const drill = await newSite({ nodes: ['node1'], cluster: 'drill' })
  onTestFinished(() => drill.remove())
  await typeBlock(heir, "mkdir part; find ~/copies -name '*.db' -exec cp {} part ';'")
  const refused = await drill.run(['snapshot restore', join(heir.folder, 'part')])
  expect([refused.code, refused.stdout]).toEqual([3, expect.stringContaining('copies-incomplete')])
  await expectDone(drill.run(['snapshot restore', join(heir.folder, 'home/copies')]))
  await expectKeys()
})

test('rclone brings back the last copied write', long, async () => {
  const recipe = recipeOf('rclone to S3', 'of-rclone')
  const { site, reader } = await newController(['node1'], recipe.backup)
  writeSecret(site, 'rclone.conf', recipe.block('Set up', 'ini'))
  await typeBlock(reader, recipe.block('Set up'))
  await expectDone(site.run('up'))
  await writeAndCopy(site, ['node1'], [user.secret, secretOf(site, 'rclone.conf').split(' ').at(-1) ?? ''])

  const rclone = 'rclone --config secrets/rclone.conf'
  expect(await typeBlock(reader, `${rclone} lsf s3:of-rclone`)).not.toMatch(/node1/)
  await typeBlock(reader, `touch -d '61 days ago' expired; ${rclone} copy expired offsite:`)
  await typeBlock(reader, recipe.block('Prune'))
  expect(await typeBlock(reader, `${rclone} lsf offsite:`)).not.toContain('expired')

  const heir = await loseEverything(site, ['node1'])
  await typeBlock(heir, recipe.block('Fetch'))
  await expectRestored(heir)
})

test('rsync brings back the last copied write', long, async () => {
  const recipe = recipeOf('rsync over SSH')
  const { site, reader } = await newController(['node1'], recipe.backup)
  await typeBlock(reader, recipe.block('Set up'))
  writeSecret(site, 'copy.sh', recipe.block('Copy', 'bash'))
  await expectDone(site.run('up'))
  await writeAndCopy(site, ['node1'], [secretOf(site, 'id_ed25519').split('\n')[3] ?? ''])
  expect(await hostOutput('node1', 'ls /var/cache/etcd-backup')).not.toMatch(/age/)

  await hostOutput('node4', "touch -d '62 days ago' ~copies/etcd/expired")
  await typeBlock(reader, recipe.block('Prune'))
  expect(await hostOutput('node4', 'ls ~copies/etcd')).toMatch(/^(\S+\.age\n)+$/)

  const heir = await loseEverything(site, ['node1'])
  await typeBlock(heir, recipe.block('Fetch'))
  await expectRestored(heir)
})

interface Recipe {
  /** The first block after the paragraph or heading that begins with these words. */
  block(label: string, language?: string): string
  backup: BackupOptions
}

/** Reads a section of the page. Only the addresses, the bucket and the credentials are replaced. */
function recipeOf(heading: string, bucket = ''): Recipe {
  const lines = read(page).split('\n')
  const start = lines.indexOf(`## ${heading}`)
  expect(start, heading).toBeGreaterThan(0)
  const block = (label: string, language = 'sh'): string => {
    const after = lines.findIndex((line, index) => index > start && line.replace(/^[*# ]+/, '').startsWith(label))
    const found = blocksOf(page).find((each) => after > 0 && each.line > after && each.language === language)
    return (found?.text ?? expect.fail(`${page} has no block for ${heading}: ${label}`))
      .replaceAll('s3.example.com/etcd', `s3.example.com/${bucket}`)
      .replaceAll('s3:etcd', `s3:${bucket}`)
      .replaceAll('https://s3.example.com', s3)
      .replaceAll('backup.example.com', store)
      .replace('KEY_ID', user.id)
      .replace('SECRET_KEY', user.secret)
  }
  return { block, ...(runInNewContext(`({ ${block('Copy', 'ts')} })`) as { backup: BackupOptions }) }
}

async function newController(hosts: NodeName[], backup: BackupOptions): Promise<{ site: Site; reader: Reader }> {
  await newHosts(hosts)
  const site = await newSite({ nodes: hosts, backup, state: { passphrase: { file: './secrets/state-passphrase' } } })
  onTestFinished(() => site.remove())
  mkdirSync(join(site.folder, 'secrets'), { mode: 0o700 })
  writeSecret(site, 'state-passphrase', 'gulf-tidbit-overdue-snare-woven-clamp')
  return { site, reader: readerWithPrograms(site) }
}

async function newHosts(hosts: NodeName[]): Promise<void> {
  await labReset(hosts)
  if ('folder' in programs) await Promise.all(hosts.map((host) => installOn(host, programs.folder)))
}

function readerWithPrograms(place: Pick<Site, 'folder'>): Reader {
  const reader = readerAt(place)
  reader.moveIn()
  const root = 'folder' in programs ? programs.folder : ''
  const wrap = (name: string, command: string): void =>
    writeFileSync(join(reader.bin, name), `#!/bin/sh\n${command} "$@"\n`, { mode: 0o755 })
  // The settings of this machine for AWS must not replace those of the page.
  const unset = 'unset AWS_CA_BUNDLE AWS_PROFILE AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN'
  for (const name of ['restic', 'rclone', 'rsync', 'age', 'age-keygen'])
    wrap(name, `${unset}\nLD_LIBRARY_PATH=$(echo ${root}/usr/lib/*-linux-gnu) exec ${root}/usr/bin/${name}`)
  // ssh takes the home directory from the user database, and not from HOME.
  wrap('ssh', 'exec /usr/bin/ssh -F none -i ~/.ssh/id_ed25519 -o UserKnownHostsFile="$HOME/.ssh/known_hosts"')
  return reader
}

/** Runs lines in one shell, which stops at the first failure. */
async function typeBlock(reader: Reader, lines: string): Promise<string> {
  const { code, stdout, stderr } = await reader.type(`set -e\n${lines}`)
  expect(code, `${lines}\n${stdout}\n${stderr}`).toBe(0)
  return stdout
}

function writeSecret({ folder }: Site, name: string, text: string): void {
  appendFileSync(join(folder, 'secrets', name), text, { mode: 0o600 })
}

function secretOf({ folder }: Site, name: string): string {
  return readFileSync(join(folder, 'secrets', name), 'utf8').trim()
}

function namesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((path) => basename(path))
}

async function stopTimers(hosts: readonly NodeName[]): Promise<void> {
  const script = `systemctl stop 'etcd-backup*.timer'
    while systemctl is-active etcd-backup etcd-backup-journal | grep -q activating; do sleep 0.2; done`
  await Promise.all(hosts.map((host) => hostOutput(host, script)))
}

/**
 * Copies a backup, and then writes of which only the journal knows; the last one is copied by one host alone. Meanwhile
 * collects what other users of node1 can see, which must contain none of these secrets.
 */
async function writeAndCopy(site: Site, hosts: readonly NodeName[], secrets: readonly string[]): Promise<void> {
  await stopTimers(hosts)
  const spy = `while :; do cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ 2>/dev/null | tr "\\0" "\\n" | sort -u; sleep 0.02; done >/run/seen`
  await hostOutput('node1', `etcdctl put in-backup yes; systemd-run --unit=spy sh -c '${spy}'`)
  await expectDone(site.run('backup now'))
  const seen = await hostOutput(
    'node1',
    'systemctl stop spy; sort -u /run/seen; journalctl --sync; journalctl -u etcd-backup',
  )
  expect(seen).toMatch(/^(rclone|restic|rsync)$/m)
  for (const secret of secrets) expect(seen).not.toContain(secret)
  const asNobody = 'su -s /bin/sh nobody -c "cat /etc/etcd-backup/secrets/*" 2>&1 || :'
  expect(await hostOutput('node1', asNobody)).toMatch(/denied/)

  await hostOutput('node1', 'etcdctl put on-node1 yes; systemctl start etcd-backup-journal')
  await hostOutput(hosts[1] ?? 'node1', 'etcdctl put last yes; systemctl start etcd-backup-journal')
  expect(await hostOutput('node1', 'ls -A /var/backups/etcd/*')).not.toContain('.copy.')
}

/** Destroys the hosts and the controller. Returns a user on another machine, who has only `secrets/` and an SSH key. */
async function loseEverything(site: Site, hosts: NodeName[]): Promise<Reader> {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-heir-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  cpSync(join(site.folder, 'secrets'), join(folder, 'secrets'), { recursive: true })
  site.remove()
  await newHosts(hosts)
  return readerWithPrograms({ folder })
}

async function expectRestored(heir: Reader): Promise<void> {
  const command = /`(etcd-deploy state restore [^`]+)`/.exec(read(page))?.[1]
  const said = await typeBlock(heir, `ETCD_STATE_PASSPHRASE=$(cat secrets/state-passphrase) ${command} --yes 2>&1`)
  expect(said).not.toContain('may be incomplete')
  expect(said.replaceAll(/\s+/g, ' ')).toMatch(/and its journal in \S+: revision 4, as of /)
  await expectKeys()
}

async function expectKeys(): Promise<void> {
  expect(await hostOutput('node1', "etcdctl get '' --prefix --keys-only")).toMatch(/^in-backup\s+last\s+on-node1\s+$/)
}
