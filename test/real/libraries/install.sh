#!/usr/bin/env bash
# Installs the libraries that tests start on a cluster, into this folder: those for Node, and as far
# as this machine has Python, Go, Java with Maven, and .NET, those for them. Tests of the others are
# skipped.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

install_python() {
  [ -d dist/python ] || python3 -m venv dist/python
  dist/python/bin/pip install --quiet --disable-pip-version-check --requirement requirements.txt
}

install_go() { (cd go && go build -o ../dist/go-libraries .); }

install_java() {
  mvn --quiet --batch-mode --file java/pom.xml dependency:copy-dependencies \
    -DoutputDirectory="$PWD/dist/jars"
}

install_dotnet() {
  dotnet publish dotnet --artifacts-path dist/dotnet-build --output dist/dotnet
}

# try TOOL LANGUAGE: in the background, since each mostly waits for another registry.
try() {
  if ! command -v "$1" >/dev/null; then
    printf 'no libraries for %s: there is no %s\n' "$2" "$1"
  elif ! "install_$2" >"dist/$2.log" 2>&1; then
    printf 'no libraries for %s:\n%s\n' "$2" "$(tail -n 5 "dist/$2.log")"
  fi
}

mkdir -p dist
try python3 python &
try go go &
try mvn java &
try dotnet dotnet &
npm ci --ignore-scripts
wait
