# Arguments: the directories of the wrappers.

for folder do [ -d "$folder" ] || (umask 022; mkdir -p -- "$folder"); done
install_files
