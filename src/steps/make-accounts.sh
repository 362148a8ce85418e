# Arguments: user, group, group of admins; the IDs that user and group get if these are free, or empty.

user=$1 group=$2 admin=$3 uid=$4 gid=$5
[ -z "$uid" ] || ! getent passwd "$uid" >/dev/null || uid=''
[ -z "$gid" ] || ! getent group "$gid" >/dev/null || gid=''
getent group "$group" >/dev/null || groupadd --system ${gid:+--gid "$gid"} "$group"
getent group "$admin" >/dev/null || groupadd --system "$admin"
nologin=/usr/sbin/nologin; [ -x "$nologin" ] || nologin=/sbin/nologin
getent passwd "$user" >/dev/null || useradd --system ${uid:+--uid "$uid"} --gid "$group" --home-dir / --no-create-home --shell "$nologin" "$user"
