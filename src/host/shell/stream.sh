# Runs the command in its own session, so that exactly its processes can be ended together. SESSION is replaced by session.sh, in quotes.
# shellcheck disable=SC2154 # stream-script.ts sets ed_nonce

. ./await-reader.sh
PATH=${PATH:+$PATH:}/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH
exec 3<&0 </dev/null
printf '%s begin\n' "$ed_nonce"
printf '%s begin\n' "$ed_nonce" >&2
setsid /bin/sh -c SESSION sh "$@"
ed_code=$?
printf '%s done %s\n' "$ed_nonce" "$ed_code"
printf '%s done\n' "$ed_nonce" >&2
ed_await_reader
