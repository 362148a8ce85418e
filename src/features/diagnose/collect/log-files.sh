# Prints a period of log files, also of rotated and compressed ones: the newest lines first, and then one older line.
# Arguments: etcd's own file or empty, else a pattern for the logs of a Pod, the first and last second, the most lines,
# then a command that filters the lines.

file=$1 pod_logs=$2 since=$3 until=$4 most=$5; shift 5
before_time='^(\{"level":"[a-z]*","ts":")?'
# shellcheck disable=SC2086 # A pattern
names() {
  # logrotate and the kubelet add to the name, and etcd puts a date before the extension.
  if [ -n "$file" ]; then ls -dt -- "$file" "$file"[.-][0-9]* "${file%.*}"-20??-*; else ls -dt $pod_logs*; fi
}
# Compression changes the time of a file, so its first line decides. Meanwhile, two files have the same first line.
logs=$(names | grep -v '\.tmp$' | head -n 100 | while IFS= read -r log; do
  began=$(gzip -dcf -- "$log" | head -c 20000 | sed -En "/${before_time}(20[0-9-]*T[0-9:.Z+-]*).*/ { s//\2/p; q; }")
  [ -z "$began" ] || printf '%s %s\n' "$began" "$log"
done | sort -ru -k 1,1)
# The lines have UTC, or the time zone of the host.
case ${logs%% *} in *Z) export TZ=UTC ;; esac
# A pattern for the lines up to a second: each digit is lower, or it is equal and the next one decides.
up_to() { printf '%s20%s))))))))))))' "$before_time" "$(date -d "@$1" +%y-%m-%dT%T | sed 's/[0-9]/([^&-9]|&/g')"; }
is_wanted=$(up_to "$until") is_older=$(up_to "$since")

printf '%s\n' "$logs" | grep -E "$is_wanted" | while read -r began log; do
  case $log in
  # With a pipe, tac would write a temporary file.
  *.gz) gzip -dc -- "$log" | grep -aE "$is_wanted" | "$@" | tail -n "$most" | cut -b -1500 |
    grep -an '' | sort -rn -S 32M | cut -d : -f 2- ;;
  *) tac -- "$log" | grep -aE "$is_wanted" | "$@" ;;
  esac || [ $? = 1 ] || break
  if echo "$began" | grep -qE "$is_older"; then break; fi
done | sed -En "w /dev/stdout
  /$is_older/q"
