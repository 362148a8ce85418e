# Argument: the client port.

command -v ss >/dev/null || exit 1
ss -Htn state established "( sport = :$1 )"
