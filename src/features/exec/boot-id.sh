# Sets `boot` to a word that changes with each boot. A container may have the boot ID of its machine, so the start time of systemd is added.

read_boot() {
  read -r boot </proc/sys/kernel/random/boot_id
  read -r stat </proc/1/stat
  # shellcheck disable=SC2086 # Numbers and a letter
  set -- ${stat##*) }
  boot=$boot/${20}
}
read_boot
