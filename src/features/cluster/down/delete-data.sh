# Arguments: the data directory, and the directory of the write-ahead log or empty.

for folder in "$1" ${2:+"$2"}; do rm -rf -- "$folder"/member "$folder"/member.*; done
