# Arguments: the operation record, and the notes about clients, which are one line of JSON.
# The noted pauses go first, as no command resumes the operation once its record is gone.

if grep -qsF '"lost":[]' "$2"; then
  rm -f -- "$2"
elif grep -qsF '"pauses":[{' "$2"; then
  # A full disk must not keep the operation from ending.
  { (umask 077; sed 's/"pauses":.*,"lost":/"pauses":[],"lost":/' "$2" >"$2.new") && move_file "$2.new" "$2"; } || :
fi
rm -f -- "$1" "$2.new"
