import type { Headline } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { revocationListOn } from '#observe/revocation-list.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { readTakenBack, type TakenBack } from '#observe/taken-back.ts'
import { isSameCa, signedBy, type Certificate } from '#pki/certificate.ts'
import { ownClient } from '#pki/own-client.ts'
import type { Revocation } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * `pki/` is the directory on the controller with the CA and all issued certificates; each administrator has a copy.
 * Refuses if `pki/` is missing, belongs to another cluster, or is older than the certificates on the hosts. Above all,
 * no second CA may be created for a cluster: it would lock out all members and clients.
 */
export function checkPkiMatch(cluster: Cluster, observed: ObservedState, store: PkiStore | undefined): Problem[] {
  const layout = layoutOf(cluster)
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const refuse = (headline: Headline, expected: string, alternative?: string): Problem[] =>
      wrongPkiRefusal(cluster, host, headline, expected, alternative)
    const hostCas = certificatesInHostFile(hostState, layout.peerCa)
    const hostCasText = hostCas.map((ca) => `${ca.subject}, SHA-256 ${ca.fingerprint}`).join('; ')
    if (store === undefined) {
      if (hostCas.length > 0)
        return refuse(
          {
            code: 'pki-missing',
            message: 'this host has certificates of this cluster, but the controller has no pki/',
          },
          hostCasText,
        )
      // Data without a sign of etcd-deploy is refused in bootstrap-state.ts.
      const hasOurData =
        ownershipOf(cluster, hostState, 'settings').kind === 'ours' &&
        hasMemberData(clusterOn(cluster, host), hostState)
      // `formed` is the marker that a host gets when a cluster is bootstrapped on it.
      return (hasOurData || hostState.formed !== undefined) && cluster.tls.mode !== 'off'
        ? refuse(
            { code: 'pki-missing', message: 'this host has data of this cluster, but the controller has no pki/' },
            'the pki/ directory with which it was set up',
          )
        : []
    }
    if (cluster.tls.mode === 'off') return []
    // Another controller may have rebuilt `pki/` from the hosts ("taken the cluster back"), which outdates this copy.
    const takenBack = readTakenBack(cluster, hostState)
    if (takenBack !== undefined && !store.records.takenBack.includes(takenBack.at))
      return takenByAnother(host, store, takenBack)
    const storeCas = store.authorities.map(({ certificate }) => certificate)
    const onlyOnHost = hostCas.filter((ca) => !storeCas.some((each) => isSameCa(each, ca)))
    if (hostCas.length > 0 && onlyOnHost.length === hostCas.length)
      return refuse(
        { code: 'pki-of-another', message: `this host trusts another CA than the one in ${store.folder}` },
        hostCasText,
      )
    // The host trusts a further CA, so a CA rotation was started with another copy of `pki/`. A run with this copy
    // would remove the new CA, which clients have already received.
    if (onlyOnHost.length > 0)
      return refuse(
        { code: 'pki-outdated', message: `${store.folder} is an older copy: it lacks a CA that this host trusts` },
        onlyOnHost.map((ca) => `the copy with ${ca.subject}, SHA-256 ${ca.fingerprint}`).join('; '),
      )
    // The host has a CA that this copy knows too, but with a certificate that is valid for longer.
    const renewed = hostCas.find((ca) => storeCas.every((each) => !isSameCa(each, ca) || each.notAfter < ca.notAfter))
    if (renewed !== undefined)
      return refuse(
        {
          code: 'pki-outdated',
          message: `${store.folder} has an older certificate of the CA "${renewed.subject}" than this host`,
        },
        `the certificate with SHA-256 ${renewed.fingerprint}`,
        `or import the renewed certificate: ${suggest`certs import-ca --ca-cert FILE --ca-key FILE`}`,
      )
    if (hasFinishedRotation(store, hostCas))
      return refuse(
        {
          code: 'pki-outdated',
          message: `${store.folder} is an older copy: it has an unfinished CA rotation that this host has finished`,
        },
        `the copy that trusts ${hostCasText} alone`,
      )
    const unknownLeaf = [layout.serverCert, layout.peerCert]
      .flatMap((path) => certificatesInHostFile(hostState, path).slice(0, 1))
      .find((leaf) => !store.knows(leaf.serial) && isOurs(store, leaf))
    if (unknownLeaf === undefined) return []
    const revocation = adminRevocationOn(cluster, hostState, store)
    const why = revocation === undefined ? 'it lacks a certificate that this host has' : revokedAdminText(revocation)
    return refuse(
      { code: 'pki-outdated', message: `${store.folder} is an older copy: ${why}` },
      `the copy that issued serial ${unknownLeaf.serial}`,
    )
  })
}

/** Finds the admin certificate of this `pki/` in the host's revocation list. */
export function adminRevocationOn(cluster: Cluster, hostState: ReachedHost, store: PkiStore): Revocation | undefined {
  const admin = store.leaf(ownClient, 'client')?.serial
  return revocationListOn(hostState, layoutOf(cluster).clientCrl)?.revoked.find(({ serial }) => serial === admin)
}

export function revokedAdminText({ revokedAt }: Revocation): string {
  return `another controller has replaced its admin certificate, and revoked it on ${revokedAt.slice(0, 10)}`
}

function takenByAnother(host: string, { folder }: PkiStore, { by, at }: TakenBack): Problem[] {
  return refusalOn(host, {
    code: 'pki-outdated',
    message: `${folder} is an older copy: ${by} has taken the cluster back with another pki/ at ${at.replace(/\.\d+Z$/, 'Z')}`,
    tried: "compare the host's record with pki/",
    next: [
      `get pki/ from ${by}, and keep your copy: it may have keys and certificates that the other one lacks`,
      `or take the cluster back again, which makes that pki/ outdated: ${suggest`adopt --convert`}`,
    ],
  })
}

/**
 * Whether a CA of this `pki/` has signed the certificate. Only then does an unknown certificate prove that a newer copy
 * exists. One from another CA was installed by hand, and simply gets replaced.
 */
function isOurs(store: PkiStore, leaf: Certificate): boolean {
  return store.authorities.some(({ certificate }) => signedBy(leaf, certificate))
}

/**
 * Whether a host has finished a CA rotation that is unfinished in this `pki/`. Hosts get their CAs from `pki/`, so if
 * one no longer trusts the previous CA, a later copy has removed it.
 */
export function hasFinishedRotation(store: PkiStore, hostCas: readonly Certificate[]): boolean {
  // `store.next` is the generation of the new CA, and is set only during a rotation.
  if (store.next === undefined || hostCas.length === 0) return false
  const trusts = (ca: Certificate): boolean => hostCas.some((each) => isSameCa(each, ca))
  return trusts(store.ca(store.next, 'peer')) && !store.trust().peer.every(trusts)
}

/** The refusal for a host that needs another `pki/` than this one. `expected` describes the right one. */
export function wrongPkiRefusal(
  cluster: Cluster,
  host: string,
  headline: Headline,
  expected: string,
  alternative?: string,
): Problem[] {
  return refusalOn(host, {
    ...headline,
    tried: `compare the host's CA with ${cluster.pki.dir}`,
    answered: `wanted: ${expected}`,
    next: [
      ...(cluster.state === undefined ? [] : [`get the newest pki/ with the passphrase: ${suggest`state fetch`}`]),
      'copy the pki/ directory from the controller that changed the cluster last (it holds the CA key: keep it safe)',
      ...(alternative === undefined ? [] : [alternative]),
      takeBackAdvice(),
    ],
  })
}

/** The advice to rebuild a lost `pki/` from what the hosts have, which is called taking the cluster back. */
export function takeBackAdvice(): string {
  return `if the latest pki/ is lost, take the cluster back while it serves: ${suggest`adopt --convert`}`
}
