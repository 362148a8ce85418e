import { realpathSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

import { build, type Plugin } from 'rolldown'

import { shellFile } from '#base/shell-file.ts'
import { refuseCarriageReturns } from './line-endings.ts'
import { sbomOfBundle } from './sbom.ts'
import { thirdPartyLicenses } from './third-party-licenses.ts'

/** Puts the text of shell scripts in place of the calls that read them: src/ is not installed. */
const shellFiles: Plugin = {
  name: 'shell files',
  transform: {
    filter: { id: { include: /\.ts$/, exclude: /\/shell-file\.ts$/ }, code: 'shellFile(' },
    handler: (code, id) => {
      const put = code.replaceAll(/\bshellFile\(\s*import\.meta\.url,\s*'(.*?)',?\s*\)/g, (_, path: string) =>
        JSON.stringify(shellFile(pathToFileURL(id).href, path)),
      )
      if (put.includes('shellFile(')) throw new Error(`${id}: shellFile takes import.meta.url and a path in quotes`)
      return put
    },
  },
}

/**
 * ssh2 looks for its compiled parts in a `try`, and works without them. A bundle without them runs on every architecture.
 * Its agents for HTTP through SSH, which nothing uses here, would load Node's HTTP and TLS at each start.
 */
const withoutParts: Plugin = {
  name: 'without parts of ssh2',
  resolveId: { filter: { id: /^cpu-features$|\.node$|^\.\/http-agents\.js$/ }, handler: (id) => `\0absent:${id}` },
  load: {
    filter: { id: /^\0absent:/ },
    handler: (id) => (id.endsWith('http-agents.js') ? 'module.exports = {}' : `throw new Error('not in the bundle')`),
  },
}

/** A command that imports one name from the `api.ts` of a feature loads only the file with that name. */
const featureApis: Plugin = {
  name: 'api.ts of features',
  transform: {
    filter: { id: /\/src\/features\/[^/]+\/api\.ts$/ },
    handler: () => ({ moduleSideEffects: false }),
  },
}

const ofMostRuns = ['binaries/get.ts', 'features/history/recorder.ts', 'ui/plain.ts']

/** `status` loads all of these. */
const statusSections = [
  'auth/status/section',
  'backups/status/section',
  'certificates/status',
  'certificates/peers/status',
  'certificates/signer/status',
  'clients/status/client-certificates',
  'clients/status/rejected-clients',
  'delivery/status',
  'journal/status',
  'maintain/status',
].map((name) => `features/${name}.ts`)

refuseCarriageReturns(resolve(import.meta.dirname, '..'))

/**
 * By its API, as the command line prints a table of all chunks to whoever installs this.
 * A command that loads hundreds of small modules spends half of its start on finding them. Entries share their chunks, so that what an
 * inventory imports is what the program runs with. One level deep: from a chunk `../index.js` is the entry, as it is in src/.
 */
await build({
  input: {
    main: 'src/cli/entry.ts',
    index: 'src/index.ts',
    'snapshot-worker': 'src/etcd/snapshot/worker.ts',
    'age-worker': 'src/features/state/format/worker.ts',
  },
  platform: 'node',
  logLevel: 'warn',
  plugins: [shellFiles, withoutParts, featureApis, thirdPartyLicenses('licenses.txt'), sbomOfBundle('sbom.cdx.json')],
  // ssh2 reads it when it is loaded
  transform: { define: { __dirname: 'import.meta.dirname' } },
  resolve: { alias: { 'etcd-deploy': resolve(import.meta.dirname, '../src/index.ts') } },
  output: {
    dir: process.argv[2] ?? 'dist/bundle',
    format: 'esm',
    cleanDir: true,
    // One character beyond ASCII makes V8 hold a whole chunk as UTF-16, which slows the start.
    charset: 'ascii',
    comments: false,
    chunkFileNames: 'chunks/[name]-[hash].js',
    // Finding and linking a file costs more than its size. So what most commands need is in one file, with all that it imports.
    codeSplitting: {
      groups: [
        { name: 'start', test: among('base/errors.ts', 'base/own-version.ts'), priority: 4 },
        {
          name: 'program',
          test: among('cli/program.ts', 'cli/unknown-command.ts', 'cli/command-line.ts'),
          priority: 3,
        },
        // The threads that read snapshots need this too, and would otherwise load one of the large files.
        {
          name: 'messages',
          test: among('etcd/kv/messages.ts', 'etcd/kv/model.ts', 'etcd/kv/protobuf.ts'),
          priority: 3,
        },
        {
          name: 'common',
          test: among('features/cluster/up.ts', 'index.ts', 'inventory/load.ts', ...ofMostRuns),
          priority: 2,
        },
        { name: 'ssh', test: among('host/connect.ts'), priority: 1 },
        { name: 'status', test: among('features/status/command.ts', ...statusSections), priority: 0 },
      ],
    },
  },
})

/** Throws if one of these files of src/ has been moved: the program would still work, but start more slowly. */
function among(...paths: string[]): (id: string) => boolean {
  const files = paths.map((path) => realpathSync(resolve(import.meta.dirname, '../src', path)))
  return (id) => files.includes(id)
}
