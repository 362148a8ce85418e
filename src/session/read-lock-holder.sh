# Waits briefly, as a controller that has just ended may still be releasing the lock. Argument: the directory of the lock.

[ ! -e "$1/holder" ] || flock -s -w 2 "$1/controller.lock" true || sed -n 3p "$1/holder"
