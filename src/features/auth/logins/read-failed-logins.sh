# Prints the failed logins in the member's log. Arguments: the service, its log file or nothing, and the seconds to look back.

. ../../../observe/member-log.sh
echo "clock $(date +%s.%N)"
member_log "$1" "$2" "$3" short-unix | grep -a -m 1000 -e 'invalid authentication' -e '^log-unread$' | cut -c1-1500
