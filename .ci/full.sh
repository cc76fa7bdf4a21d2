# .ci/full.sh: how .ci/run runs the full tier. The results stay in bin/full, by the hash of the tree.
# A second run on the same tree takes them from there, and runs only the steps that have none.
# A failure stays too, so that nobody gets a pass by trying again.

# tree_hash: prints git's hash of the files as they are now, committed or not. It leaves out
# the fuzzer's new findings, which would otherwise end the run.
tree_hash() (
  export GIT_INDEX_FILE=$OUT/index
  git read-tree HEAD && git add --update && git add --all -- . ':!*/testdata/fuzz/*' && git write-tree
)

# concerned NAME: reports whether a step concerns one of FOLDERS. Without FOLDERS, all steps do.
concerned() {
  awk -v step="$1" -v folders="$FOLDERS" '
    function within(a, b) { return index(a "/", b "/") == 1 }
    BEGIN { count = split(folders, given); found = count == 0 }
    $1 == step {
      for (i = 3; i <= NF; i++)
        for (j = 1; j <= count; j++)
          if ($i == "*" || within($i, given[j]) || within(given[j], $i)) found = 1
    }
    END { exit !found }' .ci/tiers
}

# clean_folders: prints FOLDERS as .ci/tiers spells them, for example ./log/ as log
clean_folders() {
  local folder
  for folder in ${FOLDERS:-}; do
    [ -d "$folder" ] || { echo "FOLDERS: $folder is not a folder" >&2; return 1; }
  done
  xargs -r realpath --relative-to=. <<<"${FOLDERS:-}" | sort -u | xargs
}

# keep NAME: stores the result of a step that has run to its end on TREE. The status comes last.
keep() {
  cp "$OUT/$1".{log,time} "$KEPT"
  if [ "$(tree_hash)" != "$TREE" ]; then
    echo "The files have changed during the step $1, so the run ends without its result."
    git diff --name-status "$TREE" "$(tree_hash)"
    exit 1
  fi
  [ -e "$OUT/$1.blocked" ] || cp "$OUT/$1.status" "$KEPT"
}

run_full() {
  local name
  [ "${SEED:-}" != 0 ] || unset SEED
  FOLDERS=$(clean_folders) && TREE=$(tree_hash) || exit 2

  # A run for some folders, or with a given seed, must not count as the run of the whole tree.
  KEPT=bin/full/$TREE${FOLDERS:+-$(git hash-object --stdin <<<"$FOLDERS" | head -c 8)}${SEED:+-seed-$SEED}
  mkdir -p "$KEPT" || exit 2
  [ -s "$KEPT/seed" ] || echo "${SEED:-$((RANDOM * 32768 + RANDOM + 1))}" >"$KEPT/seed"

  # Nor must a run with smaller sizes, such as ORACLE_TIME=1s.
  unset MAKEFLAGS $(sed -n 's/^\([A-Z_]*\) ?=.*/\1/p' Makefile)
  export SEED=$(cat "$KEPT/seed")
  echo "seed $SEED; results and logs in $KEPT"

  for name in $(chosen full); do
    concerned "$name" || continue
    if [ -s "$KEPT/$name.status" ]; then
      echo "===== $name has a result from an earlier run"
      cp "$KEPT/$name".* "$OUT" && echo "$name" >>"$OUT/begun"
    else
      steps "$name"
      [ "$(tier_of "$name")" != full ] || keep "$name"
    fi
  done
  printf '\nseed %s; results and logs in %s\n' "$SEED" "$KEPT"
}
