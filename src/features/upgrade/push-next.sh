# Writes the checksums last, because their presence means that the binaries are complete. A later rename keeps size and time.
. ../../steps/write-sums.sh

next=$1; shift
rm -rf -- "$next"
install -d -m 755 -- "$next"
install_files
write_sums "$next/sums" "$next" "$@"
