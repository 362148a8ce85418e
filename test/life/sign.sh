#!/bin/sh
# Signs a request with a CA of company-ca.ts. Only `openssl ca` can set a lifetime of less than a day.
set -eu
ca=$1 request=$2 name=$3
case $name in
  node* | app) seconds=${LIFETIME_S:-900} ;;
  # A revoked certificate that has expired would prove nothing.
  *) seconds=86400 ;;
esac
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
: >"$work/index"
printf '%s\n' '[own]' "database=$work/index" "serial=$work/serial" copy_extensions=copy policy=any \
  '[any]' commonName=optional >"$work/config"
openssl ca -batch -notext -config "$work/config" -name own -outdir "$work" -md sha256 -rand_serial -preserveDN \
  -cert "$ca/issuing.pem" -keyfile "$ca/issuing.key" -in "$request" \
  -enddate "$(date -u -d "$seconds seconds" +%y%m%d%H%M%SZ)"
