# Installs the remaining staged binaries after an interrupted restart.
. ./take-next.sh
take_next
