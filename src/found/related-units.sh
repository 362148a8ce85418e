# Lists the units that would notice if a unit were stopped and masked: those that need it, are ordered after it, or are started by it.

. ./unit-files.sh
related_units() { # name of a unit
  {
    systemctl show "$1" -p RequiredBy -p RequisiteOf -p BoundBy -p ConsistsOf -p UpheldBy -p TriggeredBy 2>/dev/null | sed 's/^[^=]*=//' | tr ' ' '\n'
    # Every service has these relations to the targets of the boot, and they end harmlessly with it.
    systemctl show "$1" -p WantedBy -p Before -p Wants -p Requires -p BindsTo -p Upholds -p PropagatesStopTo -p OnSuccess 2>/dev/null |
      sed 's/^[^=]*=//' | tr ' ' '\n' |
      grep -vE '\.(slice|mount)$|^(multi-user|default|graphical|shutdown|sysinit|basic|network|network-online|time-sync|local-fs|remote-fs|nss-lookup)\.target$' || :
    # systemd does not know the relations of a unit that it has not loaded, such as one that cron starts.
    for alias in $(systemctl show "$1" -p Names 2>/dev/null | sed 's/^Names=//'); do
      pattern=$(printf %s "$alias" | sed 's/[.\\]/\\&/g; s/@.*\\\./@[^ ]*\\./')
      for folder in /etc/systemd/system /run/systemd/system /usr/local/lib/systemd/system /usr/lib/systemd/system /lib/systemd/system; do
        grep -rlsE -- "${pattern%\\.service}" "$folder" | while IFS= read -r naming; do
          if unit_lines "$naming" | grep -qaE -e "^(Requires|Requisite|Binds?To|PartOf|Wants|Upholds|After)=(.*[[:space:]])?$pattern([[:space:]]|\$)" \
            -e "^Exec.*systemctl.*[[:space:]]${pattern%\\.service}(\\.service)?([[:space:];\"']|\$)"; then printf '%s\n' "$naming"; fi
        done
        for link in "$folder"/*.requires/"$alias"; do [ ! -L "$link" ] || echo "$link"; done
      done | sed -E 's,\.(d|requires)/[^/]*$,,; s,.*/,,'
    done
  } | grep -vxF -e '' -e "$1" | sort -u
}
