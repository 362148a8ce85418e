# Stops the member, defragments its file and starts it again. Arguments: the new leader (or empty), the program that defragments, the data
# directory, its user and group, then those of member-functions.sh.
# shellcheck source-path=SCRIPTDIR/../../steps/scripts

transferee=$1 tool=$2 data_dir=$3 user=$4 group=$5; shift 5
. ../../steps/scripts/member-functions.sh
. ../../steps/scripts/defrag-file.sh

write_defrag_unit start
. ../../steps/scripts/hand-over.sh

state defragmenting
run_unit
. ../../steps/scripts/start-and-wait.sh

[ -z "$failed" ] || fail_with_journal "$defrag"
