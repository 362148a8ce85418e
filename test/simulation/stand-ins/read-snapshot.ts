import type { isLarge as real } from '#features/past/read-snapshot.ts'
import { largeBytes } from '../model/store.ts'

export const isLarge: typeof real = ({ sizeBytes, totalSizeBytes = sizeBytes }) => totalSizeBytes >= largeBytes
