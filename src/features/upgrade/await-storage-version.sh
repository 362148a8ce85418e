# Arguments: those of use-member.sh, then the storage version.

. ./until-status.sh

until_status "\"storageVersion\":\"$1\"" :
