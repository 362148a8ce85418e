import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

/**
 * The program is part of the package, because hardened machines run nothing from the temporary directory. Both this
 * file and the chunks of the bundle are three directories deep.
 */
const program = join(import.meta.dirname, '../../../bin/askpass.sh')

/** A question that ssh asks the user. A `notice` needs no answer, but an action such as touching a security key. */
export interface Question {
  kind: 'answer' | 'notice'
  text: string
  /** Settles when ssh no longer waits. */
  over: Promise<unknown>
}

/** Resolves to undefined if there is no answer. */
export type AnswerQuestion = (question: Question) => Promise<string | undefined>

export interface Askpass {
  env: Record<string, string>
  close(): void
}

/**
 * Serves the program that ssh starts to ask questions (SSH_ASKPASS). It passes them to this process through a socket in
 * the private directory, so that no answer is ever in an argument or an environment variable.
 */
export async function askpass(folder: string, answer: AnswerQuestion): Promise<Askpass> {
  const socket = join(folder, 'asked')
  const server = createServer((connection) => void serve(connection, answer))
  server.listen(socket)
  await once(server, 'listening')
  server.unref()
  return {
    // Before OpenSSH 8.4, ssh used the program only with a display and without a terminal
    env: {
      SSH_ASKPASS: program,
      SSH_ASKPASS_REQUIRE: 'force',
      DISPLAY: process.env['DISPLAY'] ?? ':0',
      ETCD_DEPLOY_ASKPASS_NODE: process.execPath,
      ETCD_DEPLOY_ASKPASS_SOCKET: socket,
    },
    close: () => void server.close(),
  }
}

async function serve(connection: Socket, answer: AnswerQuestion): Promise<void> {
  connection.on('error', () => {})
  const over = once(connection, 'close').catch(() => {})
  const lines = createInterface({ input: connection })
  lines.on('error', () => {})
  lines.once('line', (line) => {
    const { text, kind } = JSON.parse(line) as Pick<Question, 'kind' | 'text'>
    answer({ text, kind, over }).then(
      (reply) => connection.end(reply === undefined ? '' : JSON.stringify(reply)),
      () => connection.destroy(),
    )
  })
}
