# Returns a converted member to its previous tool. Arguments: as for convert-member.sh, without its first two.

tool_kind=$1 tool=$2 state=$3 data_dir=$4 log_dir=$5 account=$6; shift 6
transferee=$1; shift 2
. ../../../steps/scripts/member-functions.sh
. ../conversion/previous-tool.sh
. ../conversion/active-units.sh

adopted=$state/adopted
# Without the kubelet, nothing would start the member again.
if [ "$tool_kind" = manifest ] && ! systemctl is-active -q kubelet; then echo 'the kubelet does not run on this host; start it first' >&2; exit 1; fi
# A run that resumes keeps the list of the first run.
if [ -e "$adopted/returning" ]; then forget_stopped_units; else record_active_units; : >"$adopted/returning"; fi
. ../../../steps/scripts/hand-over.sh
return_to_previous "$deadline" || { echo '#@ not-returned'; exit 1; }
differences=$(await_active_units)
rm -f "/etc/systemd/system/$unit" "$state/formed.json" "$state/ready/was-ready" "$state/refuse-if-replaced.sh" "$state/adopting"
rm -rf "$adopted"
systemctl daemon-reload
[ -z "$differences" ] || { printf '%s\n' "$differences" | sed 's/^/#@ differs /'; exit 1; }
