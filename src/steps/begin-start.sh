# Runs before another script, whose arguments follow the unit. The change that waits for the member reports a failed start.

systemctl --no-block start "$1" || :
shift
