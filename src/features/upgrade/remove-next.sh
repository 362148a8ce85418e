# Argument: the directory of the staged binaries.

rm -rf -- "$1"
