# Prints the size of a database and its first bytes. Arguments: the database, and the number of bytes.

stat -c %s -- "$1"
head -c "$2" -- "$1" | base64 -w 0
