import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runInThisContext } from 'node:vm'

import type { Inventory } from '#inventory/define.ts'
import { runEtcdDeploy, type Run, type RunOptions } from '../instruments/run-cli.ts'
import { copyFolder } from '../integration/support/site.ts'
import type { Secrets } from './model.ts'
import type { ControllerName, Setback } from './step.ts'

/** A controller as it was after an earlier step. */
export interface Earlier {
  folder: string
  inventory: Inventory
  secrets: Secrets
}

/** The directory and the variables of one administrator. */
export class Controller {
  readonly name: ControllerName
  readonly folder: string
  secrets: Partial<Secrets> = {}
  readonly #home: string

  /** `home` has the known hosts, the downloads and the logs of all controllers. */
  constructor(name: ControllerName, parent: string, home: string) {
    this.name = name
    this.folder = join(parent, name)
    this.#home = home
    this.empty()
  }

  /** Reads the file, which the program may have edited. */
  inventory(): Inventory | undefined {
    const file = join(this.folder, 'inventory.ts')
    if (!existsSync(file)) return undefined
    return runInThisContext(`(${readFileSync(file, 'utf8').replace('export default', '')})`) as Inventory
  }

  write(inventory: Inventory): void {
    writeFileSync(join(this.folder, 'inventory.ts'), `export default ${JSON.stringify(inventory, undefined, 2)}\n`)
  }

  empty(): void {
    rmSync(this.folder, { recursive: true, force: true })
    mkdirSync(this.folder)
  }

  setBack(setback: Setback, earlier: Earlier): void {
    if (setback === 'no secrets' || setback === 'old secrets') {
      this.secrets = setback === 'old secrets' ? { ...earlier.secrets } : {}
      return
    }
    const currentInventory = this.inventory()
    this.empty()
    // An old branch is a new clone, as in a CI job. Beside a current pki/, the same file would be a revert.
    if (setback === 'old branch') this.write(earlier.inventory)
    else copyFolder(earlier.folder, this.folder)
    if (setback === 'old pki' && currentInventory !== undefined) this.write(currentInventory)
  }

  run(args: string[], options: Partial<RunOptions>): Promise<Run> {
    const unset = { SSH_AUTH_SOCK: undefined, XDG_CACHE_HOME: undefined, ETCD_STATE_PASSPHRASE: undefined }
    const userEnv = { HOME: this.#home, XDG_STATE_HOME: join(this.#home, 'logs'), GITHUB_ACTOR: this.name }
    const env = { ...unset, ...userEnv, ...this.secrets, ...options.env }
    return runEtcdDeploy(args, { cwd: this.folder, timeoutMs: 360_000, ...options, env })
  }
}
