import { expect, test } from 'vitest'

import { confirmReadmitted } from '#features/adoption/revert/readmitted.ts'

const declining = { confirm: () => Promise.resolve(false) }
const revoked = [{ serial: '11' }, { serial: '22' }]

test('a return is refused if it would admit a certificate that was revoked after the conversion', async () => {
  await expect(confirmReadmitted(declining, revoked, [{ revoked: ['11'] }])).rejects.toThrow(/revoked since: 22$/)
  await expect(confirmReadmitted(declining, revoked, [{}])).rejects.toThrow(/11, 22$/)
})

test('certificates that the previous etcd rejected too need no question', async () => {
  await expect(confirmReadmitted(declining, revoked, [{ revoked: ['11', '22'] }])).resolves.toBeUndefined()
})
