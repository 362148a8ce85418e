import { shellFile } from '#base/shell-file.ts'

export const archiveEmptyLog = shellFile(import.meta.url, './archive-empty-log.sh')
export const startMember = shellFile(import.meta.url, './start-member.sh')
export const startAndRemember = shellFile(import.meta.url, './start-and-remember.sh')
export const waitForMember = shellFile(import.meta.url, './wait-for-member.sh')
export const restartStuckMember = shellFile(import.meta.url, './restart-stuck-member.sh')
export const restartMember = shellFile(import.meta.url, './restart-member.sh')
