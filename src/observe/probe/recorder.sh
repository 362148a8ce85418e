# Prints the name of the parent process that records the whole SSH session, if there is one.
{
  above=$PPID
  while [ "${above:-0}" -gt 1 ] && read -r name <"/proc/$above/comm" && read -r stat <"/proc/$above/stat"; do
    case $name in tlog-rec*) echo tlog; break ;; script | ttyrec | asciinema | sudosh* | rootsh) echo "$name"; break ;; esac
    # shellcheck disable=SC2086 # Numbers and a letter
    set -- ${stat##*) }; above=${2:-0}
  done
} 2>/dev/null || :
