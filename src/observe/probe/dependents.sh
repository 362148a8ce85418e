# The units that depend on the member: those that run, those that no option of systemctl keeps out of its stop, and those that one of our
# stops has taken down. Takes `$unit` and `$service`. Starts no process if there are none.
. ../member/dependents.sh
section dependents
_read_facts "$unit"
if [ "$_linked" ]; then
  running_dependents "$service.service" "$unit" || echo '!unread'
  section bound-dependents
  bound=${unit#*"$nl"BoundBy=}; [ "$bound" != "$unit" ] || bound=''
  running_dependents "$service.service" "BoundBy=${bound%%"$nl"*}" || echo '!unread'
fi
section stopped-dependents
stopped_dependents "/run/etcd-deploy/$service/dependents" || echo '!unread'
