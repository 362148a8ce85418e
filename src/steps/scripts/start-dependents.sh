# Once the member is healthy, starts the units that went down with it, and waits for them. startup-failure.ts parses the output.
# shellcheck disable=SC2154 # stop-unit.sh and read-member-arguments.sh set the variables

start_dependents() {
  if [ -f "$record_over_reboot" ]; then dependents=$(cat "$record_over_reboot"); elif [ ! -f "$dependents_record" ]; then return 0; fi
  # A unit that has ended with success, such as a job that ran at the time, is done.
  is_down() { case " $(systemctl show -p ActiveState -p SubState -- "$1" | tr '\n' ' ')" in *=failed* | *=auto-restart*) ;; *) false ;; esac; }
  started='' failed_units=''
  for other in $(dependents_to_start); do
    ! systemctl is-active -q -- "$other" || continue
    state "starting $other"
    systemctl reset-failed -- "$other" 2>/dev/null || :
    if timeout "$deadline" systemctl start -- "$other"; then started="$started $other"; else failed_units="$failed_units $other"; fi
  done
  # For most services, systemd reports the start before the program has read its settings.
  [ -z "$started" ] || sleep 2
  for other in $started; do ! is_down "$other" || failed_units="$failed_units $other"; done
  # Also after a failure, which the user now knows: a broken client must not block later repairs.
  rm -f -- "$dependents_record" "$record_over_reboot"
  [ -z "$failed_units" ] || { echo "#@ dependents-down$failed_units"; return 1; }
}
