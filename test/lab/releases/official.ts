import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { openWeb } from '#binaries/download.ts'
import { LabError } from '../process.ts'
import { tarballName } from './versions.ts'

const downloads = 'https://github.com/etcd-io/etcd/releases/download'

/** Downloads the official release and checks it with its SHA256SUMS. */
export async function officialRelease(version: string, folder: string): Promise<void> {
  const file = tarballName(version)
  const web = await openWeb(AbortSignal.timeout(300_000), 15_000)
  try {
    const sums = (await web.text(`${downloads}/v${version}/SHA256SUMS`, { absenceIsFine: false })) ?? ''
    const { sha256 } = await web.save(`${downloads}/v${version}/${file}`, join(folder, file), () => {})
    if (!sums.split('\n').includes(`${sha256}  ${file}`)) throw new LabError(`${file} does not match its SHA256SUMS`)
    await writeFile(join(folder, 'SHA256SUMS'), sums)
  } finally {
    await web.close()
  }
}
