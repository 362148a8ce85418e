/** `npm run test:release` sets this. It runs each file that imports this one, also through a helper, and each `*.release.test.ts`. */
export const isReleaseRun = process.env['RELEASE'] === '1'

/** The cases of a test: `usual` for `npm run test:full`, and `others`, such as further releases of etcd, for `test:release`. */
export function cases<T>(usual: readonly T[], others: readonly T[]): T[] {
  return [...(isReleaseRun ? others : usual)]
}
