# Functions about the dependents of the member: the units to which systemd passes a stop of its unit on, directly or not.

# A release of systemd ignores the properties that it does not know.
stop_links=RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo

# Reads the output of `systemctl show` into `_runs`, `_job`, `_since` and `_linked`, the units of `stop_links`.
_read_facts() { # output
  _runs='' _since=0 _linked='' _type='' _state='' _job=''
  while IFS='=' read -r _key _value; do
    case $_key in
    ActiveState) _state=$_value ;;
    Type) _type=$_value ;;
    Job) _job=${_value#0} ;;
    ActiveEnterTimestampMonotonic) _since=$_value ;;
    RequiredBy | RequisiteOf | BoundBy | ConsistsOf | PropagatesStopTo) _linked="$_linked${_value:+ $_value}" ;;
    esac
  done <<FACTS
$1
FACTS
  # A job that merely runs at the moment must not be run a second time.
  case $_type:$_state in oneshot:activating) ;; *:active | *:activating | *:reloading) _runs=yes ;; esac
  # systemctl quotes a name that has a backslash.
  case $_linked in *\"*) _linked=$(printf %s "$_linked" | sed 's/"//g; s/\\\\/\\/g') ;; esac
}

# Prints `NAME SINCE` for each running unit that these properties lead to. SINCE tells one start of the unit from the next.
running_dependents() ( # the member's unit, output of `systemctl show` for it
  set -f
  _seen=" $1 "
  _read_facts "$2"
  # shellcheck disable=SC2086 # One unit a word
  set -- $_linked
  while [ $# -gt 0 ]; do
    _name=$1; shift
    case $_seen in *" $_name "*) continue ;; esac
    _seen="$_seen$_name "
    _facts=$(systemctl show -p "Type,ActiveState,ActiveEnterTimestampMonotonic,$stop_links" -- "$_name") || exit
    _read_facts "$_facts"
    [ -z "$_runs" ] || printf '%s %s\n' "$_name" "$_since"
    # shellcheck disable=SC2086
    set -- "$@" $_linked
  done
)

# Prints the lines of a record from `running_dependents` whose units are down, or on their way there. A unit that has run since then was
# stopped by somebody else. systemd forgets the time of a unit that it has unloaded.
stopped_dependents() { # record
  [ -f "$1" ] || return 0
  while read -r _name _recorded; do
    _facts=$(systemctl show -p ActiveState,Job,ActiveEnterTimestampMonotonic -- "$_name") || return
    _read_facts "$_facts"
    case $_runs$_job:$_since in yes:*) ;; *:0 | *:"$_recorded") printf '%s %s\n' "$_name" "$_recorded" ;; esac
  done <"$1"
}
