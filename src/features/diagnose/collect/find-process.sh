# Sets `pid` to the process of the member, or to 0. Removes its arguments: the unit, and the process of a member that
# another tool has set up, or empty.

pid=${2:-$(systemctl show "$1" -p MainPID 2>/dev/null || :)}
pid=${pid#MainPID=}
pid=${pid:-0}
shift 2
