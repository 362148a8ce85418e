import { quoteIfNeeded } from '#base/quote.ts'
import { programNames } from '#etcd/client-programs.ts'

/** The client URLs of the cluster and the paths of the files that a client needs. */
export interface ClientAccess {
  endpoints: string[]
  /** Present if TLS is on. */
  caFile?: string
  /** Present if the members require client certificates. */
  certFile?: string
  keyFile?: string
  /** The etcd user as whom the program logs in. Present if a program was named and the inventory has `auth`. */
  user?: string
  /** Present if the login needs a password. It is always a placeholder, never the real one. */
  password?: string
}

export const passwordPlaceholder = 'PASSWORD'

/** The programs that have their own output format. */
export const programs = [...programNames, 'dns'] as const
export type SupportedProgram = (typeof programs)[number]

/**
 * Returns the configuration with which a program connects to the cluster, in that program's own format. `version` is
 * etcd's. `sni` is a name that the certificates of all members contain; only APISIX needs it.
 */
export function clientSettings(
  program: Exclude<SupportedProgram, 'haproxy' | 'dns'>,
  access: ClientAccess,
  version: string,
  sni?: string,
): string {
  const { endpoints, user, password, ...files } = access
  const username = password === undefined ? undefined : (user ?? 'USER')
  const urlList = endpoints.join(',')
  const { caFile, certFile, keyFile } = files
  const hosts = endpoints.map((url) => url.replace(/^https?:\/\//, ''))
  const hasTls = caFile !== undefined
  switch (program) {
    case 'etcdctl': {
      // Up to 3.3, etcdctl uses API version 2 by default.
      const api = version.startsWith('3.3.') ? [['ETCDCTL_API', '3'] as const] : []
      const named = fields({ caFile: 'ETCDCTL_CACERT', certFile: 'ETCDCTL_CERT', keyFile: 'ETCDCTL_KEY' }, files)
      const login = username === undefined ? [] : [['ETCDCTL_USER', username] as const]
      const exported = lines(
        [...api, ['ETCDCTL_ENDPOINTS', urlList], ...named, ...login],
        ([name, value]) => `export ${name}=${quoteIfNeeded(value)}`,
      )
      // Print the password only as a comment, so that `eval` of this output does not set the placeholder.
      const passwordHint = `# etcdctl asks for the password, unless you set it: export ETCDCTL_PASSWORD=${password}\n`
      return username === undefined ? exported : exported + passwordHint
    }
    case 'kube-apiserver': {
      const named = fields({ caFile: 'etcd-cafile', certFile: 'etcd-certfile', keyFile: 'etcd-keyfile' }, files)
      return lines([['etcd-servers', urlList], ...named], flag)
    }
    case 'k3s': {
      const names = { caFile: 'datastore-cafile', certFile: 'datastore-certfile', keyFile: 'datastore-keyfile' }
      return lines([['datastore-endpoint', urlList], ...fields(names, files)], flag)
    }
    case 'kubeadm': {
      const external = { endpoints, caFile, certFile, keyFile }
      return yaml({ apiVersion: 'kubeadm.k8s.io/v1beta4', kind: 'ClusterConfiguration', etcd: { external } })
    }
    case 'patroni':
      return yaml({
        etcd3: {
          hosts,
          protocol: hasTls ? 'https' : 'http',
          cacert: caFile,
          cert: certFile,
          key: keyFile,
          username,
          password,
        },
      })
    case 'apisix': {
      const tls = hasTls ? { cert: certFile, key: keyFile, verify: true, sni } : undefined
      return yaml({
        apisix: hasTls ? { ssl: { ssl_trusted_certificate: caFile } } : undefined,
        deployment: { etcd: { host: endpoints, prefix: '/apisix', user: username, password, tls } },
      })
    }
    case 'milvus': {
      // Milvus demands TLS 1.3 by default, which older releases of etcd lack and `tls-max-version` can turn off.
      const tlsMinVersion = hasTls ? 1.2 : undefined
      const ssl = { enabled: hasTls, tlsCert: certFile, tlsKey: keyFile, tlsCACert: caFile, tlsMinVersion }
      const auth = username === undefined ? undefined : { enabled: true, userName: username, password }
      return yaml({ etcd: { endpoints: hosts.join(','), rootPath: 'by-dev', ssl, auth } })
    }
    case 'cilium':
      return yaml({
        endpoints,
        'trusted-ca-file': caFile,
        'cert-file': certFile,
        'key-file': keyFile,
        username,
        password,
      })
    case 'calico': {
      const named = fields({ caFile: 'ETCD_CA_CERT_FILE', certFile: 'ETCD_CERT_FILE', keyFile: 'ETCD_KEY_FILE' }, files)
      const login = username === undefined ? {} : { ETCD_USERNAME: username, ETCD_PASSWORD: passwordPlaceholder }
      return lines(
        [['DATASTORE_TYPE', 'etcdv3'], ['ETCD_ENDPOINTS', urlList], ...named, ...Object.entries<string>(login)],
        ([name, value]) => `${name}=${quoteIfNeeded(value)}`,
      )
    }
    case 'coredns': {
      const properties = [
        corefileLine('endpoint', endpoints),
        corefileLine('tls', [certFile, keyFile, caFile]),
        corefileLine('credentials', [username, password]),
      ]
      return `etcd {\n${properties.join('')}}\n`
    }
  }
}

interface Mapping {
  [key: string]: string | number | boolean | string[] | Mapping | undefined
}

/** Leaves out keys without a value. */
function yaml(mapping: Mapping, indent = ''): string {
  const entries = Object.entries(mapping).map(([key, value]) => {
    if (value === undefined) return ''
    if (typeof value !== 'object') return `${indent}${key}: ${scalar(value)}\n`
    const below = Array.isArray(value)
      ? value.map((item) => `${indent}  - ${scalar(item)}\n`).join('')
      : yaml(value, `${indent}  `)
    return `${indent}${key}:\n${below}`
  })
  return entries.join('')
}

type Files = Pick<ClientAccess, 'caFile' | 'certFile' | 'keyFile'>
type Field = readonly [name: string, value: string]

/** Pairs the path of each file that is set with the program's name for that setting. */
function fields(names: Record<keyof Files, string>, files: Files): Field[] {
  return (['caFile', 'certFile', 'keyFile'] as const).flatMap((file) => {
    const value = files[file]
    return value === undefined ? [] : [[names[file], value] as const]
  })
}

function lines(all: readonly Field[], line: (field: Field) => string): string {
  return all.map((field) => `${line(field)}\n`).join('')
}

/** A line of CoreDNS's Corefile, or '' without values. Inside quotes, that format escapes only the quote itself. */
function corefileLine(name: string, values: readonly (string | undefined)[]): string {
  const words = values
    .filter((value) => value !== undefined)
    .map((value) => (/^[\w./:@[\]-]+$/.test(value) ? value : `"${value.replaceAll('"', '\\"')}"`))
  return words.length === 0 ? '' : `    ${name} ${words.join(' ')}\n`
}

function flag([name, value]: Field): string {
  return `--${name}=${quoteIfNeeded(value)}`
}

/** Quotes text that any version of YAML could read as a number, a date, a boolean or null. YAML accepts JSON strings. */
function scalar(value: string | number | boolean): string {
  const isPlain =
    typeof value === 'string' &&
    /^([a-z/]|(\d+\.){3}\d)[\w./:@%+-]*$/i.test(value) &&
    !/^(y|n|yes|no|on|off|true|false|null|e[+-]?\d+)$|:$/i.test(value)
  return isPlain ? value : JSON.stringify(value)
}
