# Argument: the directory of the previous files.
previous=$1
. ./scripts/forget-previous.sh
forget_previous
