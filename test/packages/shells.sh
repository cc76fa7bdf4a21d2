#!/bin/bash
# The man page and the completion of the Debian package. Each shell has to find its script by itself.
set -eE
trap 'echo "failed: line $LINENO: $BASH_COMMAND"' ERR
export PATH=/usr/bin:/bin HOME=/tmp/shells
mkdir -p $HOME

man kevy | grep -c 'kevy cluster rebalance' >/dev/null

# Each of these functions prints what its shell makes of a line when Tab is pressed.
in_bash() {
  bash -c '. /usr/share/bash-completion/bash_completion; __load_completion kevy
    COMP_LINE=$1 COMP_POINT=${#1} COMP_WORDS=($1); COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
    __start_kevy 2>/dev/null; echo "${COMPREPLY[@]}"' bash "$1"
}
in_fish() { fish -c 'complete -C $argv[1]' "$1"; }
in_zsh() { # zsh completes only on a terminal; Ctrl-A and "echo" then make it print the line
  timeout 60 zsh -fc 'zmodload zsh/zpty; zpty shell zsh -fi
    zpty -w shell "bindkey -e; autoload compinit; compinit -u; echo RE\"\"ADY"
    zpty -r shell out "*READY*"
    zpty -w shell "$1"$'\''\t\C-aecho \C-e; echo DO""NE'\''
    zpty -r shell out "*DONE*"; print -r -- $out' zsh "$1"
}

for shell in bash zsh fish; do
  in_$shell 'kevy cluster reb' | grep -q rebalance
  in_$shell 'kevy --maxmemory-p' | grep -q -- --maxmemory-policy
  in_$shell 'kevy serve --appendfsync ev' | grep -q everysec
  in_$shell 'kevy feed relay --on-g' | grep -q -- --on-gap
  echo "$shell completes"
done
