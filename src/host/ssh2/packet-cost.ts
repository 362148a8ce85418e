import { createSecretKey, type KeyObject } from 'node:crypto'
import type { Duplex } from 'node:stream'

import type { Client } from 'ssh2'

/** Private parts of the ssh2 library. Only the ciphers with AES-GCM, which it prefers, have these keys. */
interface Internals {
  _protocol: {
    _cipher: { _encKey?: Buffer | KeyObject; encrypt(packet: Buffer): void }
    _decipher: { _decipherKey?: Buffer | KeyObject }
  }
}

/** Halves the CPU time of each packet. Every key exchange makes new ciphers, so this is repeated after each one. */
export function lowerPacketCost(ssh: Client, socket: Duplex): void {
  ssh.on('handshake', () => {
    const { _cipher: cipher, _decipher: decipher } = (ssh as unknown as Internals)._protocol
    // ssh2 makes a cipher for each packet. Node.js needs longer to recognize a Buffer as its key than to encrypt the
    // packet.
    if (Buffer.isBuffer(cipher._encKey)) cipher._encKey = createSecretKey(cipher._encKey)
    if (Buffer.isBuffer(decipher._decipherKey)) decipher._decipherKey = createSecretKey(decipher._decipherKey)
    // Length, content and signature of a packet would be three system calls, and three TCP segments.
    const encrypt = cipher.encrypt.bind(cipher)
    cipher.encrypt = (packet) => {
      socket.cork()
      encrypt(packet)
      socket.uncork()
    }
  })
}
