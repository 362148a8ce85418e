import { exitCode } from '#base/errors.ts'

const meanings: Record<keyof typeof exitCode, { meaning: string; next: string }> = {
  done: { meaning: 'done, or nothing to do', next: 'continue' },
  failed: {
    meaning: 'failed, or status has found a fault of the cluster',
    next: 'fix the cause, then run the command again to resume',
  },
  usage: { meaning: 'wrong usage, inventory or file', next: 'correct the command or the file' },
  refused: {
    meaning:
      'refused: to protect data or quorum, because a question has no answer, or because another run has the lock',
    next: 'read the message',
  },
  differs: {
    meaning:
      'the command has worked, and found something that needs a person, such as drift, a certificate that expires soon, or changes with plan --detailed-exitcode',
    next: 'read the output',
  },
  interrupted: { meaning: 'interrupted by SIGINT, SIGTERM or SIGHUP', next: 'run the command again to resume' },
}

export const exitCodes = Object.entries(meanings).map(([name, words]) => ({
  code: exitCode[name as keyof typeof exitCode],
  ...words,
}))

export const exitCodesOfHosts = 'The commands exec and logs exit with the highest code of all hosts.'
