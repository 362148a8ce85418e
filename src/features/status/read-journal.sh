# The stack trace after a panic is long, and the cause is above it. With --since, journalctl -n would print the oldest lines.
# Argument: the name of the service.

journalctl -u "$1" --since=-10min --no-pager -o cat 2>/dev/null | tail -n 400 | grep -vE '^[[:space:]]|"level":"info"' | cut -c1-1000 || :
systemctl show "$1.service" -p Result 2>/dev/null || :
