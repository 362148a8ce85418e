# Installs the remaining staged binaries after an interrupted restart.
. ../../steps/scripts/take-next.sh
take_next
