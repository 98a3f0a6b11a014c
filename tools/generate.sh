#!/usr/bin/env bash
# Generates Go code from the .proto files, and stamps what it was made from.
#   tools/generate.sh           generate if the stamp differs
#   tools/generate.sh --check   the same, and fail if the committed code was not fresh
# buf comes from conda-forge if micromamba is installed, and its gRPC plugin from tools/protoc/go.mod. While
# the stamp holds, nothing is built.
set -euo pipefail
cd "$(dirname "$0")/.."
stamp=tools/generate.stamp

made_from() {
  sha256sum fsm/pb/*.proto transport/pb/*.proto buf.yaml buf.gen.yaml
  sha256sum fsm/pb/*.pb.go transport/pb/*.pb.go
  grep -hE 'cmd/protoc-gen-go-grpc ' tools/protoc/go.mod | tr -d '\t' | sed 's| // indirect||'
  grep -hE 'google.golang.org/protobuf ' go.mod | tr -d '\t'
}

if made_from | cmp -s - "$stamp"; then
  echo "generated code is fresh"
  exit 0
fi
echo "the stamp differs: generating"
. tools/common.sh
packaged_tool buf 1.66.0 github.com/bufbuild/buf/cmd/buf
buf generate
made_from > "$stamp"
if [ "${1:-}" = --check ] && ! git diff --quiet -- fsm/pb transport/pb "$stamp"; then
  echo "the committed code was not made from these .proto files: run tools/generate.sh and commit"
  git --no-pager diff --stat -- fsm/pb transport/pb "$stamp"
  exit 1
fi
