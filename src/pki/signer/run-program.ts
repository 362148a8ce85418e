import { spawn } from 'node:child_process'
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { DeployError, exitCode } from '#base/errors.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import type { Signer } from '#inventory/model.ts'
import type { Certificate } from '../certificate.ts'
import { parseSignerCertificates, maxSignerAnswerBytes } from './certificates-in.ts'
import { requestLabel, type WantedLeaf } from './request.ts'

export type SignerProgram = Pick<Signer, 'folder' | 'timeoutMs'> & { signWith: readonly string[] }

/**
 * Runs the user's signing program (`tls.signer.signWith`) for one certificate request, which it gets as a file and on
 * stdin. Returns the certificates that the program writes or prints.
 */
export async function runSigner(program: SignerProgram, wanted: WantedLeaf, request: string): Promise<Certificate[]> {
  const folder = await mkdtemp(join(tmpdir(), 'etcd-deploy-request-'))
  const files = { request: join(folder, 'request.csr'), certificate: join(folder, 'certificate.crt') }
  const values: Record<string, string> = { ...files, use: wanted.kind, name: wanted.name, days: String(wanted.days) }
  const words = program.signWith.map((word) =>
    word.replaceAll(/\{(request|certificate|use|name|days)\}/g, (_, key: string) => values[key] ?? ''),
  )
  // Errors show only the program's name, as its arguments may contain a token.
  const failure = (what: string, output: string, next: string): DeployError =>
    new DeployError({
      code: 'signer-failed',
      message: `no certificate for ${requestLabel(wanted)}: the signer ${what}`,
      tried: `run ${quoteIfNeeded(words[0] ?? '')} in ${program.folder}`,
      answered: excerpt(output),
      next: [next, 'then run the same command again'],
    })
  try {
    await writeFile(files.request, request)
    const { end, stdout, stderr } = await run(words, program, request)
    if (end === 'interrupted') throw new DeployError({ message: 'interrupted', exitCode: exitCode.interrupted })
    if (end !== 'done') throw failure(end.is, stderr.trim() || stdout.toString(), end.next)
    const written = await readAnswer(files.certificate)
    const certificates = [...parseSignerCertificates(written), ...parseSignerCertificates(stdout)]
    if (certificates.length > 0) return certificates
    const next = 'let tls.signer.signWith print the certificate or write it to {certificate}, as PEM, DER or PKCS#7'
    throw failure('returned no certificate', [written, stdout, stderr].join('\n'), next)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

interface ProgramResult {
  /** How the program ended. For a failure, `is` says what happened and `next` what the user can do. */
  end: 'done' | 'interrupted' | { is: string; next: string }
  stdout: Buffer
  stderr: string
}

const endingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Runs the program in its own process group, so that the children of a hanging script are killed with it. */
function run(
  [command = '', ...args]: readonly string[],
  { folder, timeoutMs }: SignerProgram,
  input: string,
): Promise<ProgramResult> {
  return new Promise((resolve) => {
    const child = spawn(command, args, { cwd: folder, detached: true })
    const stdout: Buffer[] = []
    let stderr = ''
    let stdoutBytes = 0
    const finish = (end: ProgramResult['end']): void => {
      clearTimeout(timer)
      for (const signal of endingSignals) process.off(signal, interrupt)
      for (const stream of [child.stdout, child.stderr]) stream.destroy()
      resolve({ end, stdout: Buffer.concat(stdout), stderr })
    }
    const killAndFinish = (end: ProgramResult['end']): void => {
      killGroup(child.pid)
      finish(end)
    }
    const interrupt = (): void => killAndFinish('interrupted')
    const timer = setTimeout(killAndFinish, timeoutMs, {
      is: `did not finish within ${timeoutMs / 1000} s`,
      next: 'check that it reaches its CA and asks no question, or raise tls.signer.timeout',
    })
    for (const signal of endingSignals) process.on(signal, interrupt)
    child.stdout.on('data', (chunk: Buffer) => {
      stdoutBytes += chunk.length
      if (stdoutBytes <= maxSignerAnswerBytes) stdout.push(chunk)
      else killAndFinish({ is: 'printed more than 1 MiB', next: 'let it print only the certificate and its chain' })
    })
    // Keep only the end of stderr, for the error message.
    child.stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-8192)))
    child.on('error', ({ message }) => {
      stderr = message
      finish({
        is: 'could not be started',
        next: 'check the path in tls.signer.signWith, and that the file is executable',
      })
    })
    child.on('close', (code, signal) => {
      const ending = code === null ? `was ended by ${signal}` : `failed with exit code ${code}`
      finish(
        code === 0 ? 'done' : { is: ending, next: "fix the error above: in the signer's login, or in its profile" },
      )
    })
    // A program that reads the request from the file may close its stdin unread, which is no error.
    child.stdin.on('error', () => {}).end(input)
  })
}

function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL')
  } catch {
    // It has ended already.
  }
}

async function readAnswer(path: string): Promise<Buffer> {
  const size = (await stat(path).catch(() => undefined))?.size ?? 0
  return size === 0 || size > maxSignerAnswerBytes ? Buffer.alloc(0) : readFile(path)
}

/**
 * The last lines of an output, without control characters. Hides an output with a private key, which a signer that
 * makes keys itself may print.
 */
function excerpt(output: string): string {
  if (output.includes('PRIVATE KEY')) return 'its output contains a private key, and is not shown'
  const lines = output
    .replaceAll(/[^\P{Cc}\n\t]/gu, '')
    .trim()
    .split('\n')
  return (
    lines
      .slice(-10)
      .map((line) => line.slice(0, 300))
      .join('\n') || 'nothing'
  )
}
