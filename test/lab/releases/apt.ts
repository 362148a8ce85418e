import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { debianKeyring, debianSources } from '../debian.ts'
import { architecture } from './versions.ts'

/** Returns options that give apt its own sources, lists and cache, so that the settings of the machine stay unchanged. */
export async function ownApt(suite: string, folder: string, arch = architecture): Promise<string[]> {
  for (const name of ['lists/partial', 'cache/archives/partial']) await mkdir(join(folder, name), { recursive: true })
  const source = join(folder, 'sources.list')
  // The index of security updates expires after a week, and a mirror may be older. Its signature is still checked.
  const options = `[signed-by=${debianKeyring} check-valid-until=no]`
  await writeFile(source, (await debianSources(suite)).map((each) => `deb ${options} ${each} main\n`).join(''))
  const settings = {
    'Dir::Etc::sourcelist': source,
    'Dir::Etc::sourceparts': '/dev/null',
    'Dir::State::lists': join(folder, 'lists'),
    'Dir::State::status': '/dev/null',
    'Dir::Cache': join(folder, 'cache'),
    'APT::Architecture': arch,
    'APT::Architectures': arch,
    'APT::Default-Release': '',
    'APT::Sandbox::User': 'root',
    'Acquire::Languages': 'none',
    'Acquire::IndexTargets::deb::DEP-11::DefaultEnabled': 'false',
  }
  return Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`])
}
