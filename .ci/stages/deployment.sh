# The ways to run and to publish raft-kv: Procfiles, the image, Kubernetes, the site and the workflows.

stage_goreman() {
  from_go goreman github.com/mattn/goreman github.com/mattn/goreman v0.3.17
  try_procfile Procfile 3 22000
  try_procfile Procfile.5 5 22200
}

# try_procfile PROCFILE COUNT BASE: the project's own file, moved to other ports and data.
try_procfile() {
  local procfile=$1 count=$2 base=$3 moved="$WORK/$1"
  sed -E -e "s/127\.0\.0\.1:800([0-9])/127.0.0.1:$((base / 10))\1/g" \
    -e "s/127\.0\.0\.1:900([0-9])/127.0.0.1:$(((base + 100) / 10))\1/g" \
    -e "s/127\.0\.0\.1:6379([0-9])/127.0.0.1:$(((base + 150) / 10))\1/g" \
    -e "s/127\.0\.0\.1:2639([0-9])/127.0.0.1:$(((base + 160) / 10))\1/g" \
    -e "s#^(node[0-9]): (.*)#\1: \2 --data $WORK/$procfile-data/\1#" "$procfile" >"$moved"
  local goreman=(goreman -f "$moved" -p $((base + 55)))
  "${goreman[@]}" start &
  local running=$!
  exercise "$count" "$base" "${goreman[@]}" run
  exercise_redis "$base" "${goreman[@]}" run
  kill -TERM "$running"
  wait "$running" || true
}

# exercise_redis BASE CONTROL...: like `exercise`, with redis-cli.
exercise_redis() {
  local base=$1 first=$(($1 + 151)) second=$(($1 + 152))
  shift
  expect "SET" OK "$(redis-cli -p "$first" set mykey myvalue)"
  expect "GET" myvalue "$(redis-cli -p "$first" get mykey)"
  "$@" stop node2
  until [ "$(redis-cli -p "$first" set mykey new-value)" = OK ]; do sleep 0.1; done
  "$@" start node2
  wait_ready $((base + 2))
  expect "KEYS on the node that was away" mykey "$(redis-cli -p "$second" keys 'my*')"
  expect "GET on the node that was away" new-value "$(redis-cli -p "$second" get mykey)"
}

# The schemas of Kubernetes come with the package.
stage_manifest() {
  from_pypi kubernetes-validate 1.37.0
  kubernetes-validate --strict docs/deploy/kubernetes.yaml
}

# The whole Dockerfile by buildah, and a node in the image.
stage_image() {
  unshare --mount true || skip "buildah needs root, and the right to make namespaces"
  from_debian buildah:buildah
  test/real/image.sh "$WORK/image" 28000
}

stage_helm() {
  unshare --net --pid --fork --mount-proc true || skip "there is no right to make namespaces"
  from_conda kube-apiserver kubernetes-server
  from_conda kubectl kubernetes-client
  from_conda helm kubernetes-helm
  from_conda minio minio-server
  need_release $LAST_RELEASE
  long helm --release "$TOOLS/release-$LAST_RELEASE"
}

# Builds the site as if this commit were two releases and a later prerelease. A link to a missing page
# ends the build.
stage_docs() {
  git clone --quiet . "$WORK/docs"
  git -C "$WORK/docs" tag v0.0.8
  git -C "$WORK/docs" tag v0.0.10
  git -C "$WORK/docs" tag v99.0.0-rc.1
  (cd "$WORK/docs/docs" && npm run site -- --base /raft-kv/)
  local page
  for page in index.html http.html 0.0.8/index.html 0.0.8/http.html 99.0.0-rc.1/index.html \
    play/index.html play/playground/page.js 0.0.8/play/playground/page.css; do
    [ -s "$WORK/docs/docs/site/$page" ] || fail "the site has no $page"
  done
  grep -q 'href="[^"]*limits#one-atomic-command"' "$WORK/docs/docs/site/design/large.html" ||
    fail "a design page has lost its link to the limits"
}

stage_workflows() {
  from_go actionlint github.com/rhysd/actionlint/cmd/actionlint github.com/rhysd/actionlint v1.7.7
  actionlint -color .github/workflows/*.yml
}
