# A busy member may fail to answer, so a request gets three tries. Sets `output`.

three_tries() { for pause in 1 1 0; do output=$("$@" 2>&1) && return; sleep "$pause"; done; return 1; }
