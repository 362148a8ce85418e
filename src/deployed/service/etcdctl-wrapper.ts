import { placeText } from '#base/place-text.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import { proxyVariables } from '#etcd/settings/proxies.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { outsideClientUrls, localClientUrl } from '#inventory/network/urls.ts'
import { layoutOf } from '../layout.ts'
import { loginLayoutOf, needsPassword } from '../login/layout.ts'
import { managedHeader } from './unit.ts'

/**
 * Returns the script `etcdctl` for users on the host. It adds endpoints and the admin's certificate, unless the user
 * sets them. It checks both flags and variables, as etcdctl fails if a setting has both. After a change of this text,
 * raise the revision in written-by.ts.
 */
export function etcdctlWrapper(cluster: Cluster, node: Node): string {
  const at = layoutOf(cluster)
  const all = cluster.nodes.flatMap((each) => outsideClientUrls(cluster, each)).join(',')
  const certificates = cluster.tls.mode === 'off' ? '' : certificateLines(cluster)
  return `#!/bin/sh
${managedHeader(cluster)}
own_endpoints=\${ETCDCTL_ENDPOINTS:+yes}\${ETCDCTL_DISCOVERY_SRV:+yes}
own_trust=\${ETCDCTL_CACERT:+yes}
own_certificate=\${ETCDCTL_CERT:+yes}\${ETCDCTL_KEY:+yes}
endpoints=${all}
for word do
  case $word in
  --endpoints | --endpoints=* | --discovery-srv | --discovery-srv=*) own_endpoints=yes ;;
  --cacert | --cacert=* | --insecure-skip-tls-verify | --insecure-skip-tls-verify=*) own_trust=yes ;;
  --cert | --cert=* | --key | --key=*) own_certificate=yes ;;
  # These work on one member: this host's.
  snapshot | defrag) ${ownEndpoint(cluster, node)} ;;
  --) break ;;
  esac
done
# Members are not behind the proxy that a login may have.
unset ${proxyVariables.join(' ')}
[ "$own_endpoints" ] || export ETCDCTL_ENDPOINTS="$endpoints"
${certificates}${minorSeries(cluster.version) === '3.3' ? 'export ETCDCTL_API=${ETCDCTL_API:-3}\n' : ''}${loginLine(cluster)}exec ${at.etcdctl} "$@"
`
}

/**
 * With a signer, any renewal may add or drop the local address, without this script being written again. So it reads
 * the address from the CA bundle, which is installed together with the certificate (see `dialLine`). A user who may not
 * read that file gets the member's address.
 */
function ownEndpoint(cluster: Cluster, node: Node): string {
  const usual = `endpoints=${localClientUrl(cluster, node)}`
  if (cluster.pki.signer === undefined || cluster.tls.mode === 'off') return usual
  const { adminCa } = layoutOf(cluster)
  return `${usual}
    { read -r dials <${adminCa}; } 2>/dev/null || dials='' endpoints=https://${placeText(node.client)}
    case $dials in '# etcdctl dials '*) endpoints=https://\${dials##* }:${node.client.port} ;; esac`
}

/** etcdutl works on files and needs no settings. Unlike a link, a script can name the cluster that owns it. */
export function etcdutlWrapper(cluster: Cluster): string {
  return `#!/bin/sh\n${managedHeader(cluster)}\nexec ${layoutOf(cluster).etcdutl} "$@"\n`
}

/** Other endpoints may belong to another cluster, which must not get the password. */
function loginLine(cluster: Cluster): string {
  const { program } = loginLayoutOf(cluster)
  return needsPassword(cluster) ? `[ "$own_endpoints" ] || [ ! -x ${program} ] || exec ${program} "$@"\n` : ''
}

function certificateLines(cluster: Cluster): string {
  const at = layoutOf(cluster)
  const unreadable = `echo "etcdctl: ${at.adminDir} is readable by root and group ${cluster.service.adminGroup} only; use sudo" >&2`
  const trust = `[ "$own_trust" ] || export ETCDCTL_CACERT=${at.adminCa}\n`
  const readable = `[ "$own_trust$own_certificate" ] || [ -r ${at.adminCa} ] || { ${unreadable}; exit 1; }\n`
  if (cluster.tls.mode !== 'mutual') return readable + trust
  return `${readable}${trust}[ "$own_certificate" ] || export ETCDCTL_CERT=${at.adminCert} ETCDCTL_KEY=${at.adminKey}\n`
}
