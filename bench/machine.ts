import { arch, cpus, release as kernel, totalmem } from 'node:os'

import type { Report } from './report.ts'

export function machine(): Report['machine'] {
  const processors = cpus()
  return {
    processor: processors[0]?.model.trim() || arch(),
    cores: processors.length,
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    kernel: kernel(),
  }
}
