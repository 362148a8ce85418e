import { request } from 'node:https'
import { text } from 'node:stream/consumers'

import { etcdApi } from '../../instruments/etcd-api.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { labHost, type NodeName } from '../../lab/lab.ts'

/** Writes a key by gRPC, with the certificate as the login. Returns `ok` or the refusal. */
export async function putByCertificate(host: NodeName, tls: Tls, key: string): Promise<string> {
  const api = etcdApi(`https://${labHost(host).address}:2379`, tls)
  try {
    await api.put(key, 'x', 20_000)
    return 'ok'
  } catch (error) {
    return (error as Error).message
  } finally {
    api.close()
  }
}

/** Logs in at the JSON gateway, as Patroni and APISIX do. Returns undefined if the login is refused. */
export async function fetchToken(
  host: NodeName,
  tls: Tls,
  name: string,
  password: string,
): Promise<string | undefined> {
  const answer = await post(host, tls, 'auth/authenticate', { name, password })
  return (JSON.parse(answer.text) as { token?: string }).token
}

/** Writes a key at the JSON gateway. Returns `ok` or the refusal. */
export async function putByToken(host: NodeName, tls: Tls, token: string | undefined, key: string): Promise<string> {
  const answer = await post(host, tls, 'kv/put', { key: btoa(key), value: btoa('x') }, token)
  return answer.isOk ? 'ok' : answer.text
}

/** Lists the users, which only the role root may. Returns `ok` or the refusal. */
export async function listUsersByToken(host: NodeName, tls: Tls, token: string | undefined): Promise<string> {
  const answer = await post(host, tls, 'auth/user/list', {}, token)
  return answer.isOk ? 'ok' : answer.text
}

function post(
  host: NodeName,
  tls: Tls,
  path: string,
  body: object,
  token?: string,
): Promise<{ isOk: boolean; text: string }> {
  const headers = token === undefined ? {} : { authorization: token }
  const options = { method: 'POST', ...tls, headers, agent: false, signal: AbortSignal.timeout(20_000) }
  return new Promise((resolve, reject) => {
    request(`https://${labHost(host).address}:2379/v3/${path}`, options, (answer) => {
      text(answer).then((responseText) => resolve({ isOk: answer.statusCode === 200, text: responseText }), reject)
    })
      .on('error', reject)
      .end(JSON.stringify(body))
  })
}
