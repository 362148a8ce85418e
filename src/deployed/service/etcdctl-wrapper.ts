import { socketAddressText } from '#base/place-text.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import { proxyVariables } from '#etcd/settings/proxies.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { outsideClientUrls, localClientUrl } from '#inventory/network/urls.ts'
import { layoutOf } from '../layout.ts'
import { loginLayoutOf, needsPassword } from '../login/layout.ts'
import { managedHeader } from './unit.ts'

/**
 * Returns the script `etcdctl` for users on the host. It adds endpoints and the admin's certificate, unless the user
 * sets their own, which the variables `own_…` record. It checks both flags and variables, as etcdctl fails if a setting
 * has both. After a change of this text, raise the revision in written-by.ts.
 */
export function etcdctlWrapper(cluster: Cluster, node: Node): string {
  const layout = layoutOf(cluster)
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
  snapshot | defrag) ${localEndpointLines(cluster, node)} ;;
  --) break ;;
  esac
done
# Members are not behind the proxy that a login may have.
unset ${proxyVariables.join(' ')}
[ "$own_endpoints" ] || export ETCDCTL_ENDPOINTS="$endpoints"
${certificates}${minorSeries(cluster.version) === '3.3' ? 'export ETCDCTL_API=${ETCDCTL_API:-3}\n' : ''}${loginLine(cluster)}exec ${layout.etcdctl} "$@"
`
}

/**
 * Returns the shell lines that point etcdctl at this host's member. The address must be one that the server certificate
 * contains. If an external CA (`signer`) issues that certificate, a renewal may add or drop the local address without
 * this script being rewritten. So the script reads the address from the first line of the CA bundle, `# etcdctl dials
 * ADDRESS`, which is installed together with the certificate. A user who cannot read that file gets the member's client
 * address.
 */
function localEndpointLines(cluster: Cluster, node: Node): string {
  const usual = `endpoints=${localClientUrl(cluster, node)}`
  if (cluster.pki.signer === undefined || cluster.tls.mode === 'off') return usual
  const { adminCa } = layoutOf(cluster)
  return `${usual}
    { read -r dials <${adminCa}; } 2>/dev/null || dials='' endpoints=https://${socketAddressText(node.client)}
    case $dials in '# etcdctl dials '*) endpoints=https://\${dials##* }:${node.client.port} ;; esac`
}

/** etcdutl works on files and needs no settings. Unlike a link, a script can name the cluster that owns it. */
export function etcdutlWrapper(cluster: Cluster): string {
  return `#!/bin/sh\n${managedHeader(cluster)}\nexec ${layoutOf(cluster).etcdutl} "$@"\n`
}

/**
 * Logs in with root's password, unless the user has set endpoints. Those may belong to another cluster, which must not
 * get the password.
 */
function loginLine(cluster: Cluster): string {
  const { program } = loginLayoutOf(cluster)
  return needsPassword(cluster) ? `[ "$own_endpoints" ] || [ ! -x ${program} ] || exec ${program} "$@"\n` : ''
}

function certificateLines(cluster: Cluster): string {
  const layout = layoutOf(cluster)
  const unreadable = `echo "etcdctl: ${layout.adminDir} is readable by root and group ${cluster.service.adminGroup} only; use sudo" >&2`
  const trust = `[ "$own_trust" ] || export ETCDCTL_CACERT=${layout.adminCa}\n`
  const readable = `[ "$own_trust$own_certificate" ] || [ -r ${layout.adminCa} ] || { ${unreadable}; exit 1; }\n`
  if (cluster.tls.mode !== 'mutual') return readable + trust
  return `${readable}${trust}[ "$own_certificate" ] || export ETCDCTL_CERT=${layout.adminCert} ETCDCTL_KEY=${layout.adminKey}\n`
}
