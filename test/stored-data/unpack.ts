import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'

import { extract } from 'tar-stream'

/** An unpacked fixture. All paths are relative to its top; README.md lists them. */
export class Fixture {
  readonly #folder = mkdtempSync(join(tmpdir(), 'fixture-'))

  /** Unpacks into a new temporary directory, with the modes that the files had. Leaves out links. */
  static async unpack(name: string): Promise<Fixture> {
    const fixture = new Fixture()
    const archive = extract()
    archive.end(gunzipSync(readFileSync(join(import.meta.dirname, 'fixtures', `${name}.tar.gz`))))
    for await (const entry of archive) {
      const { name: path, type, mode } = entry.header
      const content = await buffer(entry as AsyncIterable<Uint8Array>)
      if (type === 'directory') mkdirSync(fixture.path(path), { recursive: true, mode })
      if (type === 'file') writeFileSync(fixture.path(path), content, { mode })
    }
    return fixture
  }

  path(path: string): string {
    return join(this.#folder, path)
  }

  /** The files with this ending in a directory and below it. */
  find(directory: string, ending: string): string[] {
    const names = readdirSync(this.path(directory), { recursive: true, encoding: 'utf8' })
    return names.filter((name) => name.endsWith(ending)).map((name) => join(directory, name))
  }

  bytes(path: string): Buffer {
    return readFileSync(this.path(path))
  }

  text(path: string): string {
    return this.bytes(path).toString()
  }

  json(path: string): Record<string, unknown> {
    return JSON.parse(this.text(path)) as Record<string, unknown>
  }
}
