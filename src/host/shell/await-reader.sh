# If sudo records output, it passes the output on itself, and drops the rest if the script ends while sshd is not reading. So the script
# waits until the controller has read the last mark and closes the input. Without recording, the script shares its stdout with sudo.

ed_await_reader() {
  # shellcheck disable=SC3013 # dash and bash have it
  if [ -z "${SUDO_USER:-}" ] || [ "/proc/$$/fd/1" -ef "/proc/$PPID/fd/1" ]; then return 0; fi
  exec 9<&-
  cat >/dev/null 2>&1 <&3 || :
}
