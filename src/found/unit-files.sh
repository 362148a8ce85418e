# Functions that read the files of a unit as systemd does. They run on the host, so that secret values never leave it. They need LC_ALL=C.

property() { systemctl show "$1" -p "$2" 2>/dev/null | sed 's/^[^=]*=//'; }
systemd_is_before() { [ "$(systemctl --version 2>/dev/null | sed -n '1s/^systemd \([0-9]*\).*/\1/p')" -lt "$1" ] 2>/dev/null; }
# Prints each section header and each setting of a unit file in one line. The steps and their order are those of systemd's conf-parser.c.
# systemd stops reading a file at a broken header.
unit_lines() { # file
  { cat -- "$1" 2>/dev/null || :; echo; echo; } | sed -zE 's/\r\n|\n\r|\r/\n/g' | sed 's/\x00/\n/g' |
    sed -E '/^[ \t]*[#;]/d; 0,/^\xef\xbb\xbf/s/^\xef\xbb\xbf//' | sed -nE '
      :join
      /(^|[^\\])(\\\\)*\\$/{N; s/\\\n/ /; b join;}
      s/^[ \t]+//; s/[ \t]+$//
      /^\[.*[^]]$/q
      s/^([A-Za-z0-9]+)[ \t]*=[ \t]*/\1=/
      /./p'
}
# Puts the section before each setting: `[Unit]After=a.service`.
with_sections() { sed -nE '/^\[/{h;d;}; G; s/^(.*)\n(\[(Unit|Service)\])$/\2\1/p'; }
# Prints an expression for the settings that this host's systemd knows, each with its section.
known_settings() {
  for manager in /usr/lib/systemd/systemd /lib/systemd/systemd; do
    "$manager" --dump-configuration-items 2>/dev/null </dev/null | with_sections | sed 's/=.*//; s/[][]/\\&/g' | paste -sd '|' - | grep . && return
  done
  # Unlike most variables, every setting has a small letter in its name.
  printf '%s\n' '\[[A-Za-z]+\][A-Z][A-Za-z0-9]*[a-z][A-Za-z0-9]*'
}
# Prints the settings that systemd reads from the files on stdin, without the values that may contain a password. An unknown key is left
# out, because it may be a variable of `Environment=` whose previous line lacks the backslash.
directives() {
  # A line that is not UTF-8 ends its file.
  readable='[^\x80-\xff]|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}'
  ! systemd_is_before 239 || readable=.
  while IFS= read -r file; do
    unit_lines "$file" | sed -E "/^($readable)*\$/!Q" | with_sections
  done | grep -aE "^($(known_settings))=" | sed -E '
    s/^[^]]*]//
    s/^(Exec[A-Za-z]*|[A-Za-z]*Environment|SetCredential[A-Za-z]*|StandardInput(Text|Data)|LogExtraFields)=.+/\1=set/'
}
# Prints the file of a unit and its drop-ins in their order. systemctl quotes a path with a space or a backslash.
unit_files() { # name of a unit
  property "$1" FragmentPath
  property "$1" DropInPaths | sed -E 's/(\.conf"?) /\1\n/g' | without_quotes
}
without_quotes() { sed -E '/^"/{s/^"|"$//g; s/\\(.)/\1/g;}'; }
# Prints the paths or patterns of `EnvironmentFile=`. An old systemd uses that name for the property too.
environment_files() { # name of a unit
  systemctl show "$1" -p EnvironmentFiles -p EnvironmentFile 2>/dev/null | sed -n 's/^[^=]*=\(.*\) (ignore_errors=[a-z]*)$/\1/p'
}
# Prints etcd's variables in an environment file, by the rules of systemd's env-file.c. The first sed cuts the file into comments and assignments.
variables_in() { # file
  q=\' eol='\r\n'
  comment="[#;][^$eol]*" plain="([^\\\\$eol]|\\\\.)"
  ! systemd_is_before 254 || comment="[#;]$plain*"
  value="([[:blank:]]*(${q}[^$q]*$q|\"([^\"\\\\]|\\\\.)*\"))*[[:blank:]]*(([^\"${q}\\\\[:space:]]|\\\\.)$plain*)?"
  sed -znE "s/$comment|[^#;[:space:]][^=$eol]*(=$value)?/\\x00&\\x00/gp" "$1" 2>/dev/null | sed -znE '
    s/^(ETCD_[A-Z0-9_]*)[ \t]*=[ \t]*/\1=/; T
    s/[ \t]+$//
    /^[^=]*=\x27/{s/\x27([^\x27]*)\x27[ \t]*/\1/g; b print;}
    /^[^=]*="/{s/"(([^"\\]|\\.)*)"[ \t]*/\1/g; s/\\\n|\\(["\\`$])/\1/g; b print;}
    s/\\[\r\n]|\\(.)/\1/g
    :print
    s/[\r\n]/ /g; p' | sed 's/\x00/\n/g'
}
