# Writes the description (.info) of a new backup. Later, `record` in catalog.sh appends the fields about tests, copies and drops of keys.
# catalog.sh reads it on the host, and parse-backups.ts on the controller. Both must also read the descriptions of earlier releases.
# shellcheck disable=SC2154 # job.sh sets the variables
printf '%s\n' "time=$time" "host=$node" "from=${from#*=}" "revision=$revision" "keys=$keys" "size=$size" "sha256=$sum" "hash=$hash" \
    "compacted=$compacted" "cluster=$cluster" "member=$source" "release=$release" "compared=$compared" "uncompared=$uncompared" \
    "alarm=$alarm" "suspect=$suspect" "v2=$v2" ${restore:+"restore=$restore"} ${differs:+"differs=$differs"} \
    ${is_default:+default=yes} >"$folder/$new.info"
